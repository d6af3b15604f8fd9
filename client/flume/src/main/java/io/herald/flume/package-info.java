/**
 * Apache Flume integration: {@link io.herald.flume.NsqSource} consumes a channel, and {@link
 * io.herald.flume.NsqSink} publishes.
 */
package io.herald.flume;
