package io.herald.broker.request;

import io.herald.protocol.name.ChannelName;

/** A task that runs in a channel. Only {@link ChannelRequest} tasks can be sent between nodes. */
public interface ChannelTask {
  ChannelName channel();

  /** Runs in the channel's actor, so it must not block. Must reply exactly once, now or later. */
  void handle(ChannelAccess channel, ReplyTarget replyTo);
}
