/**
 * The stored state of a partition: segments that contain its messages, each under a separate
 * persistence ID, and a manifest that lists them. States are immutable; only {@code apply} creates
 * new ones.
 */
package io.herald.persistence.partition;
