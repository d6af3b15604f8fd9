/**
 * Delivery to the consumers of a channel. {@link io.herald.broker.channel.Channel} delivers the
 * messages; {@link io.herald.broker.channel.ChannelCursor} stores the progress. {@link
 * io.herald.broker.channel.ChannelParts} lists the components that its timer, its passivation and
 * its end must consider.
 *
 * <p>Rate limits, filters, expiry and redelivery run only while there is a backlog, so a FIN on a
 * caught-up channel triggers no deliveries. If a cursor write fails, its changes are merged into
 * the next flush.
 */
package io.herald.broker.channel;
