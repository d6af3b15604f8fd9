package io.herald.broker.cluster;

import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import akka.pattern.FutureRef;
import akka.util.Timeout;
import io.herald.broker.connection.ConnectionMessage.AppendReply;
import io.herald.broker.partition.TopicPartition;
import io.herald.broker.partition.TopicPartition.Append;
import io.herald.lookup.actor.NodeActors;
import io.herald.persistence.lease.NodeCalls;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.jdk.javaapi.FutureConverters;

/**
 * Carries a few appends to a partition of another node and their answers back, as one of {@link
 * NodeCalls}. For a publisher that waits for each OK, that is quicker than Akka's messages
 * (decision 37), which carry the appends whenever a call cannot.
 *
 * <pre>
 * request:  the partition's actor, then each append as manifest, length and bytes
 * answer:   an empty text, then each reply likewise
 * </pre>
 */
final class AppendCalls {
  private static final Logger LOG = LoggerFactory.getLogger(AppendCalls.class);

  /** Limits the threads on both nodes. So many busy partitions fill Akka's batches anyway. */
  static final int AT_ONCE = 16;

  /**
   * The end of a call.
   *
   * @param isSent false if the appends have certainly not arrived
   * @param replies lacks those that were lost or late
   */
  record Ended(boolean isSent, List<AppendReply> replies) implements TopicPartition.Command {}

  private record Contents<T>(String actor, List<T> messages) {}

  private final ActorSystem<?> system;
  private final NodeCalls calls;
  private final BrokerSerializer serializer;
  private final ActorRefResolver refs;
  private final LongSupplier nanoTime;
  private final Duration deadline;
  private final Semaphore free = new Semaphore(AT_ONCE);
  private final Map<String, Long> failedNanos = new ConcurrentHashMap<>(); // by node

  private AppendCalls(ActorSystem<?> system, NodeCalls calls, LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.system = system;
    this.calls = calls;
    this.serializer = new BrokerSerializer((ExtendedActorSystem) system.classicSystem());
    this.refs = ActorRefResolver.get(system);
    this.deadline = RemoteSettings.of(system.settings().config()).appendDeadline();
  }

  /** Begins to answer the calls of other nodes. */
  static AppendCalls start(ActorSystem<?> system, NodeCalls calls, LongSupplier nanoTime) {
    var started = new AppendCalls(system, calls, nanoTime);
    calls.setHandler(started::answer);
    return started;
  }

  /**
   * Begins a call, if one is possible now.
   *
   * @param ended is called once, on any thread, unless this returns false
   */
  boolean call(
      ActorRef<TopicPartition.Command> partition, List<Append> appends, Consumer<Ended> ended) {
    String node = NodeActors.endpoint(partition.path().address());
    String actor = refs.toSerializationFormat(partition);
    if (!isWorking(node, actor) || !free.tryAcquire()) {
      return false;
    }
    var unused =
        calls
            .callOnce(node, write(actor, appends), deadline)
            .thenApply(answer -> new Ended(true, read(answer, AppendReply.class).messages()))
            .exceptionally(failure -> failed(node, failure.getCause()))
            .thenAccept(
                end -> {
                  free.release();
                  ended.accept(end);
                });
    return true;
  }

  /** After a call has failed, an empty one finds out now and then whether they work again. */
  private boolean isWorking(String node, String actor) {
    Long failed = failedNanos.get(node);
    long now = nanoTime.getAsLong();
    if (failed != null
        && now - failed > deadline.toNanos()
        && failedNanos.replace(node, failed, now)) {
      var unused =
          calls
              .callOnce(node, write(actor, List.of()), deadline)
              .thenRun(() -> failedNanos.remove(node));
    }
    return failed == null;
  }

  private Ended failed(String node, Throwable cause) {
    LOG.debug("a call to {} has failed; publishes go there as Akka's messages", node, cause);
    failedNanos.put(node, nanoTime.getAsLong());
    return new Ended(!(cause instanceof NodeCalls.NotSentException), List.of());
  }

  /**
   * A partition that has stopped is answered for by {@link
   * io.herald.broker.topic.UndeliveredResponder}.
   */
  private byte[] answer(byte[] request) {
    Contents<Append> call = read(request, Append.class);
    ActorRef<TopicPartition.Command> partition = refs.resolveActorRef(call.actor());
    List<CompletableFuture<Object>> replies = new ArrayList<>();
    Timeout timeout = Timeout.create(deadline.minus(deadline.dividedBy(10))); // the caller waits
    for (Append append : call.messages()) {
      FutureRef<Object> reply = FutureRef.apply(system.classicSystem(), timeout);
      partition.tell(append.withReplyTo(append.token(), Adapter.toTyped(reply.ref())));
      replies.add(FutureConverters.asJava(reply.future()).toCompletableFuture());
    }
    CompletableFuture.allOf(replies.toArray(CompletableFuture<?>[]::new))
        .exceptionally(late -> null)
        .join();
    return write(
        "",
        replies.stream()
            .filter(reply -> !reply.isCompletedExceptionally())
            .map(CompletableFuture::join)
            .toList());
  }

  private byte[] write(String actor, List<?> messages) {
    var bytes = new ByteArrayOutputStream();
    try (var out = new DataOutputStream(bytes)) {
      out.writeUTF(actor);
      for (Object message : messages) {
        byte[] serialized = serializer.toBinary(message);
        out.writeUTF(serializer.manifest(message));
        out.writeInt(serialized.length);
        out.write(serialized);
      }
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return bytes.toByteArray();
  }

  private <T> Contents<T> read(byte[] bytes, Class<T> type) {
    try (var in = new DataInputStream(new ByteArrayInputStream(bytes))) {
      var contents = new Contents<T>(in.readUTF(), new ArrayList<>());
      while (in.available() > 0) {
        String manifest = in.readUTF();
        Object message = serializer.fromBinary(in.readNBytes(in.readInt()), manifest);
        contents.messages().add(type.cast(message));
      }
      return contents;
    } catch (IOException broken) {
      throw new UncheckedIOException(broken);
    }
  }
}
