package io.herald.broker.partition;

import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.AskPattern;
import akka.pattern.StatusReply;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.OtherNodes;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.delivery.DedupWindow;
import io.herald.broker.request.FindKeys;
import io.herald.broker.request.FindKeys.KeysFound;
import io.herald.broker.request.PartitionResults;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.concurrent.Failures;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Marks.Marker;
import io.herald.protocol.message.MessageId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/**
 * Holds back the appends whose outcome does not depend on this partition alone, together with the
 * later appends of their publishers (docs/design/publishing.md). Each round has two steps:
 *
 * <ol>
 *   <li>It looks up the deduplication keys in all partitions, because an expansion moves keys.
 *   <li>It has the other independent nodes cancel the keys of the markers. If they did so after the
 *       write, two concurrent replacements could cancel each other.
 * </ol>
 *
 * <p>Part of the actor {@link TopicPartition}.
 */
final class AppendChecks {
  private static final int ROUND_MAX = 4096; // appends and keys

  private final PartitionLog log;
  private final DedupWindow window;
  private final LongSupplier expandedMillis;
  private final Consumer<Append> store;
  private final Deque<Append> waiting = new ArrayDeque<>(0);
  private final List<Append> round = new ArrayList<>();
  private final Set<String> publishers = new HashSet<>(); // of the appends in both

  AppendChecks(
      PartitionLog log, DedupWindow window, LongSupplier expandedMillis, Consumer<Append> store) {
    this.log = log;
    this.window = window;
    this.expandedMillis = expandedMillis;
    this.store = store;
  }

  void add(Append append) {
    if (mustWait(append)) {
      publishers.add(append.metadata().publisher());
      waiting.add(append);
      proceed();
    } else {
      store.accept(append);
    }
  }

  private boolean mustWait(Append append) {
    String publisher = append.metadata().publisher();
    return (publishers.contains(publisher)
            || otherNodes(append).isPresent()
            || (haveKeysMoved() && !keysOf(append).isEmpty()))
        && append.forwarder().equals(Forwarder.NONE)
        && !publisher.equals(OtherNodes.PUBLISHER);
  }

  /** A key may go to its former partition for as long as a publish can be under way. */
  private boolean haveKeysMoved() {
    long millis = expandedMillis.getAsLong();
    return millis > 0
        && !NodeClock.isFuture(millis, NodeClock.millis())
        && millis + Timeouts.HTTP_REQUEST.toMillis() >= window.fromMillis(NodeClock.millis());
  }

  private Optional<OtherNodes> otherNodes(Append append) {
    return append.metadata().marks().markers().isEmpty()
        ? Optional.empty()
        : log.shared.knownChannels().otherNodes();
  }

  List<DedupKey> keysOf(Append append) {
    Optional<DedupKey> once = append.metadata().key().filter(any -> window.isOn());
    return once.map(List::of).orElse(append.metadata().messageKeys());
  }

  /** The appends that may be stored without another lookup of their keys. */
  Stream<Append> begun() {
    return round.stream();
  }

  private void proceed() {
    if (!round.isEmpty() || waiting.isEmpty()) {
      return;
    }
    List<DedupKey> keys = new ArrayList<>();
    while (!waiting.isEmpty() && round.size() + keys.size() < ROUND_MAX) {
      keys.addAll(keysOf(waiting.getFirst()));
      round.add(waiting.removeFirst());
    }
    log.when(
        keys.isEmpty() ? completedFuture(Map.of()) : find(keys),
        (Map<DedupKey, Long> ids, Throwable failure) -> {
          var outcomes = round.stream().map(each -> check(each, ids, failure)).toList();
          log.when(
              CompletableFuture.allOf(outcomes.toArray(CompletableFuture[]::new)),
              (all, never) -> {
                round.clear();
                outcomes.forEach(each -> each.join().run());
                publishers.clear();
                waiting.forEach(each -> publishers.add(each.metadata().publisher()));
                proceed();
              });
        });
  }

  private CompletionStage<Map<DedupKey, Long>> find(List<DedupKey> keys) {
    return AskPattern.askWithStatus(
            log.shared.directory().topics(),
            (ActorRef<StatusReply<PartitionResults>> replyTo) ->
                new TopicsProtocol.Ask(log.id.topic(), new FindKeys(keys), replyTo),
            Timeouts.APPEND_CHECK,
            log.context.getSystem().scheduler())
        .thenApplyAsync(results -> idsOf(keys, results), Runnable::run);
  }

  /** This partition puts its own attempts in order, also those that it sends to the overflow. */
  private Map<DedupKey, Long> idsOf(List<DedupKey> keys, PartitionResults results) {
    Map<DedupKey, Long> ids = new HashMap<>();
    for (var answer : results.as(KeysFound.class).entrySet()) {
      boolean isOwn =
          answer.getKey() == log.id.index() || answer.getKey() == MessageId.OVERFLOW_PARTITION;
      for (int n = 0; n < keys.size(); n++) {
        long id = answer.getValue().ids().get(n);
        if (id >= 0 || (id == FindKeys.PENDING && !isOwn)) {
          ids.merge(keys.get(n), id, Math::max);
        }
      }
    }
    return ids;
  }

  /** Completes with what to do with an append; {@code ids} is null after a failure. */
  private CompletableFuture<Runnable> check(
      Append append, Map<DedupKey, Long> ids, Throwable failure) {
    List<DedupKey> keys = keysOf(append);
    if (failure != null && !keys.isEmpty()) {
      return reject(append, "its deduplication key cannot be checked in all partitions");
    }
    var found = keys.stream().flatMap(key -> Stream.ofNullable(ids.get(key))).max(Long::compare);
    if (found.isEmpty()) {
      return otherNodes(append)
          .map(nodes -> cancel(append, nodes))
          .orElse(completedFuture(() -> store.accept(append)));
    } else if (found.get() == FindKeys.PENDING) {
      return reject(append, "another partition is storing a message with its deduplication key");
    }
    var duplicate = new AppendReply.Appended(append.token(), found.get(), true);
    return completedFuture(() -> append.replyTo().tell(duplicate));
  }

  private static CompletableFuture<Runnable> reject(Append append, String reason) {
    return completedFuture(() -> append.reject(reason));
  }

  private CompletableFuture<Runnable> cancel(Append append, OtherNodes nodes) {
    Optional<String> problem = nodes.problem();
    if (append.count() > 0 && problem.isPresent()) {
      return reject(append, "a replacement needs all nodes, but " + problem.get());
    }
    List<String> keys = append.metadata().marks().markers().stream().map(Marker::key).toList();
    return nodes
        .cancel(log.id.topic(), keys)
        .<Runnable>handle(
            (done, failure) ->
                failure == null ? () -> store.accept(append) : () -> fail(append, failure))
        .toCompletableFuture();
  }

  /** A message is not stored, or its retry would pass for a duplicate and cancel nothing. */
  private void fail(Append append, Throwable failure) {
    if (append.count() == 0) {
      store.accept(append.withReplyTo(0, log.context.getSystem().ignoreRef()));
    }
    append.failWithUnknownOutcome(
        "not all nodes have canceled the key: " + Failures.unwrap(failure).getMessage());
  }

  /** Returns the appends to their publishers, because the partition has stopped. */
  void end() {
    Stream.concat(round.stream(), waiting.stream()).forEach(Append::redirect);
  }
}
