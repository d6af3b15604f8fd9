package io.herald.broker.request;

import io.herald.protocol.name.ChannelName;

/**
 * A task that runs in one partition's channel. Only a {@link ChannelRequest} can come from another
 * node.
 */
public interface ChannelTask {
  ChannelName channel();

  /**
   * Runs the task and replies exactly once, possibly asynchronously. Called in the channel's actor,
   * so it must not block.
   */
  void handle(ChannelAccess channel, ReplyTarget replyTo);
}
