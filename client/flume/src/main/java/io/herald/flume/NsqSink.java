package io.herald.flume;

import io.herald.client.BrokerRejectedException;
import io.herald.client.ClientSettings;
import io.herald.client.Producer;
import io.herald.client.Publication;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.apache.flume.Channel;
import org.apache.flume.Context;
import org.apache.flume.Event;
import org.apache.flume.EventDeliveryException;
import org.apache.flume.Transaction;
import org.apache.flume.conf.BatchSizeSupported;
import org.apache.flume.conf.Configurable;
import org.apache.flume.conf.Configurables;
import org.apache.flume.formatter.output.BucketPath;
import org.apache.flume.instrumentation.SinkCounter;
import org.apache.flume.sink.AbstractSink;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A Flume sink that publishes events. Events stay in the Flume channel until the whole batch is
 * confirmed.
 */
public final class NsqSink extends AbstractSink implements Configurable, BatchSizeSupported {
  private static final Logger LOG = LoggerFactory.getLogger(NsqSink.class);

  /** Events per Flume transaction; the same default as in Flume's built-in sinks. */
  private static final int BATCH_SIZE = 100;

  private static final CompletableFuture<?> DONE = CompletableFuture.completedFuture(null);

  private Brokers brokers;
  private String topic;
  private int batchSize;
  private boolean dropsRejected;
  private SinkCounter counter;
  private Producer producer;

  /**
   * Events that were stored before the last batch failed. Flume retries the whole batch, but only
   * the remaining events need to be sent.
   */
  private List<Content> stored = new ArrayList<>();

  /**
   * An event as published. Events with equal content are interchangeable when tracking which were
   * stored.
   */
  private record Content(String topic, String key, Map<String, String> headers, ByteBuffer body) {}

  private record Sent(Content content, CompletableFuture<?> answer) {}

  @Override
  public void configure(Context context) {
    Configurables.ensureRequiredNonNull(context, "topic");
    topic = context.getString("topic");
    batchSize = Math.max(1, context.getInteger("batchSize", BATCH_SIZE));
    dropsRejected = context.getBoolean("dropRejected", false);
    brokers = Brokers.of(context, ClientSettings.DEFAULTS);
    counter = new SinkCounter(getName());
  }

  @Override
  public long getBatchSize() {
    return batchSize;
  }

  @Override
  public synchronized void start() {
    producer =
        Producer.builder()
            .lookup(brokers.lookupArray())
            .brokers(brokers.addressArray())
            .settings(brokers.settings())
            .start();
    counter.start();
    super.start();
  }

  @Override
  public synchronized void stop() {
    if (producer != null) { // null if startup failed, e.g. on an invalid setting
      producer.close();
    }
    counter.stop();
    super.stop();
  }

  @Override
  public Status process() throws EventDeliveryException {
    Transaction transaction = getChannel().getTransaction();
    transaction.begin();
    boolean isDone = false;
    try {
      List<Event> events = take(getChannel());
      counter.addToEventDrainAttemptCount(events.size());
      publish(events);
      transaction.commit();
      isDone = true;
      stored.clear();
      counter.addToEventDrainSuccessCount(events.size());
      return events.isEmpty() ? Status.BACKOFF : Status.READY;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new EventDeliveryException("The sink is stopping", e);
    } finally {
      if (!isDone) {
        transaction.rollback();
      }
      transaction.close();
    }
  }

  private List<Event> take(Channel from) {
    List<Event> events = new ArrayList<>();
    while (events.size() < batchSize) {
      Event event = from.take();
      if (event == null) {
        break;
      }
      if (event.getBody().length == 0) {
        LOG.debug("skipping an event with an empty body: NSQ does not allow empty messages");
      } else {
        events.add(event);
      }
    }
    return events;
  }

  /** Blocks until all events are stored. */
  private void publish(List<Event> events) throws EventDeliveryException, InterruptedException {
    List<Sent> batch = new ArrayList<>(events.size());
    for (Event event : events) {
      byte[] body = event.getBody();
      Content content =
          new Content(
              topicOf(event), keyOf(event), published(event.getHeaders()), ByteBuffer.wrap(body));
      batch.add(new Sent(content, stored.remove(content) ? DONE : send(content, body)));
    }
    stored = new ArrayList<>();
    Throwable failure = null;
    for (Sent each : batch) {
      try {
        each.answer.get();
        stored.add(each.content);
      } catch (ExecutionException e) {
        counter.incrementEventWriteFail();
        failure = isDropped(each.content, e.getCause()) ? failure : e.getCause();
      }
    }
    if (failure != null) {
      throw new EventDeliveryException(
          "Publishing failed; the events stay in the Flume channel: " + failure, failure);
    }
  }

  /** The topic for an event. Uses the current time if the event has no timestamp. */
  private String topicOf(Event event) {
    Map<String, String> headers = event.getHeaders();
    boolean hasTime = headers.getOrDefault("timestamp", "").matches("[0-9]{1,18}");
    return BucketPath.escapeString(topic, headers, null, false, 0, 0, !hasTime);
  }

  /** Other sources may set keys that Herald would reject, which must not block the sink. */
  private static String keyOf(Event event) {
    String key = event.getHeaders().get(NsqSource.KEY);
    return key != null && Publication.isValidKey(key) ? key : "";
  }

  private static Map<String, String> published(Map<String, String> headers) {
    String added = headers.get(NsqSource.ADDED);
    if (added == null) {
      return headers;
    }
    Map<String, String> own = new HashMap<>(headers);
    own.remove(NsqSource.ADDED);
    own.keySet().removeAll(Set.of(added.split(" ")));
    return own;
  }

  private CompletableFuture<?> send(Content content, byte[] body) {
    try {
      return producer.send(
          Publication.of(content.topic, body)
              .withPartitionKey(content.key)
              .withHeaders(content.headers));
    } catch (IllegalArgumentException e) { // such as an invalid topic
      return CompletableFuture.failedFuture(e);
    }
  }

  private boolean isDropped(Content content, Throwable reason) {
    if (!BrokerRejectedException.isPermanent(reason)) {
      return false;
    }
    LOG.error(
        "{}: an event of {} bytes was permanently rejected; {}: {}",
        content.topic,
        content.body.remaining(),
        dropsRejected ? "dropping it" : "the sink is blocked until you set dropRejected = true",
        reason.getMessage());
    return dropsRejected;
  }
}
