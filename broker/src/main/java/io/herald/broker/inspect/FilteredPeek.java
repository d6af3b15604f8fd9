package io.herald.broker.inspect;

import io.herald.broker.inspect.PeekChannel.ChannelPeek;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/**
 * Applies a filter to one peek. It runs on the node that received the request, because searching
 * whole bodies would block the partition's event loop. Thread-safe.
 */
public final class FilteredPeek {
  /** A peek stops sending follow-up requests once it has read this much across all partitions. */
  private static final long READ_BYTES_MAX = 64 << 20;

  private final MessageFilter.Matcher filter;
  private final Function<MessageQuery, CompletionStage<SortedMap<Integer, ChannelPeek>>> asking;
  private final AtomicLong readBytes = new AtomicLong();

  /**
   * {@code asking} sends a request. The stage that it returns must not complete on an event loop.
   */
  public FilteredPeek(
      MessageFilter filter,
      Function<MessageQuery, CompletionStage<SortedMap<Integer, ChannelPeek>>> asking) {
    this.filter = filter.matcher();
    this.asking = asking;
  }

  /** Sends a peek request, repeatedly if necessary, and keeps only the matching messages. */
  public CompletionStage<SortedMap<Integer, ChannelPeek>> ask(PeekChannel peek) {
    if (peek.limit() == 0) {
      return asking.apply(peek);
    }
    int skipped = peek.skip().getOrDefault(peek.partition(), 0);
    return read(peek, skipped, new ArrayList<>())
        .thenApply(found -> new TreeMap<>(Map.of(peek.partition(), found)));
  }

  private CompletionStage<ChannelPeek> read(
      PeekChannel peek, int skipped, List<ChannelPeek.Entry> hits) {
    int index = peek.partition();
    int count = Math.min(PeekChannel.LIMIT_MAX, PeekChannel.SKIP_MAX - skipped);
    var whole =
        new PeekChannel(
            index, peek.channel(), peek.state(), count, Integer.MAX_VALUE, Map.of(index, skipped));
    return asking
        .apply(whole)
        .thenCompose(
            answers -> {
              ChannelPeek round = answers.get(index);
              long bytes = readBytes.addAndGet(Math.max(round.shownBytes(), PeekChannel.BYTES_MAX));
              round.entries().stream()
                  .filter(entry -> filter.matches(entry.message()))
                  .forEach(entry -> hits.add(shown(entry, peek.bodyBytesMax())));
              var found =
                  new ChannelPeek(
                      hits,
                      round.lost(),
                      round.unreadable(),
                      round.isTruncated() || (round.hasMore() && hits.size() < peek.limit()),
                      round.seen(),
                      round.hasMore() && round.seen() < PeekChannel.SKIP_MAX,
                      round.total());
              return bytes < READ_BYTES_MAX && wantsMore(peek, found)
                  ? read(peek, round.seen(), hits)
                  : CompletableFuture.completedFuture(found);
            });
  }

  private ChannelPeek.Entry shown(ChannelPeek.Entry whole, int bodyBytesMax) {
    return new ChannelPeek.Entry(
        filter.shown(whole.message(), bodyBytesMax), whole.trace(), whole.before());
  }

  /**
   * Whether to read more messages for this page. Reading stops at lost or unreadable messages, so
   * that the response can report them.
   */
  private static boolean wantsMore(PeekChannel peek, ChannelPeek found) {
    return found.hasMore()
        && found.entries().size() < peek.limit()
        && found.shownBytes() < PeekChannel.BYTES_MAX
        && found.lost().isEmpty()
        && found.unreadable().isEmpty();
  }
}
