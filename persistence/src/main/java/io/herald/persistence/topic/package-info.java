/** The stored state of a topic: its existence, partitions, channels and settings. */
package io.herald.persistence.topic;
