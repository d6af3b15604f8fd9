package io.herald.broker.request;

/** Asks whether messages that were published as deferred may be unfinished. */
public record FindDeferred() implements PartitionRequest, Retryable {
  public record DeferredFound(boolean isAny) implements PartitionResult {
    public static boolean isInAny(PartitionResults all) {
      return all.as(DeferredFound.class).values().stream().anyMatch(DeferredFound::isAny);
    }
  }

  /** Waits for the channels, because all messages count as unfinished until they have loaded. */
  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    partition.<Boolean>visitAll(
        replyTo,
        (name, channel, seen) -> seen.complete(true),
        all -> replyTo.answer(new DeferredFound(partition.mayHaveDeferred())));
  }
}
