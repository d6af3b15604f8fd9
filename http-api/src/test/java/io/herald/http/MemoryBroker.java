package io.herald.http;

import static io.herald.broker.stats.Count.DEPTH;
import static io.herald.broker.stats.Count.MESSAGES;
import static io.herald.broker.stats.Count.MESSAGE_BYTES;

import akka.Done;
import io.herald.broker.Broker;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Change;
import io.herald.broker.request.Change.EmptyChannel;
import io.herald.broker.request.Change.EmptyTopic;
import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/**
 * A minimal broker for HTTP tests, which tracks topics and channels by name and records every
 * publish.
 */
final class MemoryBroker implements Broker {
  record Publish(
      TopicName topic,
      String key,
      List<byte[]> bodies,
      long deferMillis,
      PublishMetadata metadata,
      String thread) {
    long bytes() {
      return bodies.stream().mapToLong(body -> body.length).sum();
    }
  }

  final List<Publish> publishes = new CopyOnWriteArrayList<>();
  volatile BrokerException rejectPublish;
  volatile int publishesBeforeRejection;
  volatile boolean silent;
  volatile Cancellation latestCancellation;

  /** Whether every publish is treated as a duplicate. */
  volatile boolean repeats;

  /** The result of the next publish only. */
  final AtomicReference<CompletableFuture<Published>> gate = new AtomicReference<>();

  volatile boolean remembers = true;
  volatile String unhealthy;
  volatile Instant startedAt = Instant.ofEpochSecond(1_795_297_982L);

  final Set<TopicName> ordered = ConcurrentHashMap.newKeySet();

  private final BrokerStats stats = new BrokerStats(startedAt, 2);

  /** Always returns no messages. */
  @Override
  public CompletionStage<List<Received>> receive(ReceiveRequest request) {
    return CompletableFuture.completedFuture(List.of());
  }

  @Override
  public CompletionStage<Published> publishTo(
      TopicName topic,
      int partition,
      List<byte[]> bodies,
      PublishMetadata metadata,
      Cancellation cancellation) {
    return publish(topic, "", bodies, 0, metadata, cancellation);
  }

  @Override
  public CompletionStage<Published> publish(
      TopicName topic, FramedMessages messages, Cancellation cancellation) {
    List<byte[]> bodies = new ArrayList<>();
    byte[] frames = messages.frames();
    for (int at = 0; at < frames.length; at = MessageFrame.next(frames, at)) {
      int body = at + MessageFrame.HEADER_BYTES;
      bodies.add(Arrays.copyOfRange(frames, body, MessageFrame.next(frames, at)));
    }
    return publish(topic, "", bodies, 0, messages.metadata(), cancellation);
  }

  @Override
  public CompletionStage<Published> publish(
      TopicName topic,
      String key,
      List<byte[]> bodies,
      long deferMillis,
      PublishMetadata metadata,
      Cancellation cancellation) {
    latestCancellation = cancellation;
    if (silent) {
      return new CompletableFuture<>();
    }
    CompletableFuture<Published> blocked = gate.getAndSet(null);
    if (blocked != null) {
      return blocked;
    }
    if (rejectPublish != null && publishes.size() >= publishesBeforeRejection) {
      return CompletableFuture.failedStage(rejectPublish);
    }
    if (remembers) {
      String thread = Thread.currentThread().getName();
      publishes.add(
          new Publish(topic, key, new ArrayList<>(bodies), deferMillis, metadata, thread));
    }
    TopicStats counted = stats.topic(topic);
    counted.partition(0).add(DEPTH, bodies.size());
    counted.partition(0).add(MESSAGES, bodies.size());
    bodies.forEach(body -> counted.partition(0).add(MESSAGE_BYTES, body.length));
    return CompletableFuture.completedFuture(
        new Published(repeats ? 1 : publishes.size(), repeats));
  }

  @Override
  public CompletionStage<Published> publishAdmitted(
      TopicName topic, int partition, FramedMessages messages) {
    return publish(topic, messages, Cancellation.NONE);
  }

  @Override
  public CompletionStage<Done> createTopic(TopicName topic, int partitions, boolean isOrdered) {
    if (isOrdered && stats.topics().containsKey(topic) && !ordered.contains(topic)) {
      return CompletableFuture.failedStage(new BrokerException(Reason.NOT_ORDERED, "plain"));
    }
    if (isOrdered) {
      ordered.add(topic);
    }
    stats.topic(topic);
    return done();
  }

  @Override
  public CompletionStage<Expanded> expandTopic(
      TopicName topic, int partitions, boolean remapsKeys) {
    return onTopic(topic, found -> {})
        .thenApply(done -> new Expanded(partitions, partitions, List.of()));
  }

  @Override
  public CompletionStage<Done> deleteTopic(TopicName topic) {
    return onTopic(topic, found -> stats.topics().remove(topic));
  }

  @Override
  public CompletionStage<Done> change(TopicName topic, Change change, Cancellation ofCaller) {
    if (change instanceof PauseTopic pause) {
      return onTopic(topic, found -> found.paused(pause.paused()));
    } else if (change instanceof EmptyTopic || change instanceof Change.DropHeld) {
      return onTopic(topic, found -> found.partition(0).set(DEPTH, 0));
    } else if (change instanceof CreateChannel create) {
      return onTopic(topic, found -> found.channel(create.channel()));
    } else if (change instanceof DeleteChannel delete) {
      return onChannel(
          topic,
          delete.channel(),
          found -> stats.topic(topic).close(delete.channel(), 0, last -> {}));
    } else if (change instanceof PauseChannel pause) {
      return onChannel(topic, pause.channel(), found -> found.paused(pause.paused()));
    } else if (change instanceof EmptyChannel empty) {
      return onChannel(topic, empty.channel(), found -> found.partition(0).set(DEPTH, 0));
    }
    return done(); // of settings
  }

  @Override
  public CompletionStage<PartitionResults> ask(
      TopicName topic, TopicRequest request, Cancellation cancellation) {
    return CompletableFuture.failedStage(
        new BrokerException(Reason.NOT_AVAILABLE, "there are no partitions here"));
  }

  @Override
  public CompletionStage<Set<TopicName>> topics() {
    return CompletableFuture.completedFuture(Set.copyOf(stats().topics().keySet()));
  }

  @Override
  public CompletionStage<Done> counted(Optional<TopicName> topic) {
    return recovered();
  }

  @Override
  public CompletionStage<Done> recovered() {
    return done();
  }

  @Override
  public BrokerStats stats() {
    return stats;
  }

  @Override
  public Optional<ReplicaReport> compareReplicas(boolean isNew) {
    return Optional.of(new ReplicaReport(true, List.of(), List.of()));
  }

  @Override
  public Optional<String> unhealthyReason() {
    return Optional.ofNullable(unhealthy);
  }

  private CompletionStage<Done> onTopic(TopicName topic, Consumer<TopicStats> action) {
    TopicStats found = stats.topics().get(topic);
    if (found == null) {
      return rejected(Reason.TOPIC_NOT_FOUND);
    }
    action.accept(found);
    return done();
  }

  private CompletionStage<Done> onChannel(
      TopicName topic, ChannelName channel, Consumer<ChannelStats> action) {
    TopicStats found = stats.topics().get(topic);
    if (found == null) {
      return rejected(Reason.TOPIC_NOT_FOUND);
    }
    ChannelStats ofTopic = found.channels().get(channel);
    if (ofTopic == null) {
      return rejected(Reason.CHANNEL_NOT_FOUND);
    }
    action.accept(ofTopic);
    return done();
  }

  private static CompletionStage<Done> rejected(Reason reason) {
    return CompletableFuture.failedStage(new BrokerException(reason, "test"));
  }

  private static CompletionStage<Done> done() {
    return CompletableFuture.completedFuture(Done.getInstance());
  }
}
