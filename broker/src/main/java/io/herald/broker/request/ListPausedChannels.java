package io.herald.broker.request;

import io.herald.protocol.name.ChannelName;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Asks for the durable channels that are paused, which only partitions store. */
public record ListPausedChannels() implements PartitionRequest {
  public record PausedChannels(Set<ChannelName> channels) implements PartitionResult {}

  @Override
  public int partition() {
    return 0;
  }

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    partition.<Optional<ChannelName>>visitAll(
        replyTo,
        (name, channel, seen) ->
            seen.complete(
                Optional.of(name).filter(it -> !it.isEphemeral() && channel.ledger().isPaused())),
        names ->
            replyTo.answer(
                new PausedChannels(
                    names.stream().flatMap(Optional::stream).collect(Collectors.toSet()))));
  }
}
