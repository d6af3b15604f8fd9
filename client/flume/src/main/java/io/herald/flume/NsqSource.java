package io.herald.flume;

import static io.herald.client.ClientSettings.MAX_IN_FLIGHT;

import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Message;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.flume.ChannelException;
import org.apache.flume.Context;
import org.apache.flume.Event;
import org.apache.flume.conf.BatchSizeSupported;
import org.apache.flume.conf.Configurables;
import org.apache.flume.event.EventBuilder;
import org.apache.flume.instrumentation.SourceCounter;
import org.apache.flume.source.AbstractEventDrivenSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A Flume source that consumes an NSQ channel. A message is finished once the Flume channels have
 * accepted it, and stays in flight while they are full. If the agent is killed, its unfinished
 * messages are redelivered.
 */
public final class NsqSource extends AbstractEventDrivenSource implements BatchSizeSupported {
  private static final Logger LOG = LoggerFactory.getLogger(NsqSource.class);

  /** Messages per Flume transaction; the same default as in Flume's built-in sources. */
  private static final int BATCH_SIZE = 100;

  private static final long PAUSE_MILLIS = 500;

  /**
   * The header that lists the origin headers added by this source. The sink strips them, because
   * the next source would mistake them for the publisher's headers.
   */
  static final String ADDED = "nsqSource";

  /** The header with the partition key, named as in Flume's Kafka source and sink. */
  static final String KEY = "key";

  /**
   * The default client settings. They set no attempt limit, because agent crashes must not cause a
   * message to be dead-lettered.
   */
  private static final ClientSettings DEFAULTS =
      ClientSettings.DEFAULTS.with(MAX_IN_FLIGHT, 2 * BATCH_SIZE);

  private Brokers brokers;
  private String topic;
  private String channel;
  private int batchSize;
  private SourceCounter counter;
  private CountDownLatch isStopping;
  private Consumer consumer;

  @Override
  protected void doConfigure(Context context) {
    Configurables.ensureRequiredNonNull(context, "topic");
    topic = context.getString("topic");
    channel = context.getString("nsqChannel", "flume");
    batchSize = Math.max(1, context.getInteger("batchSize", BATCH_SIZE));
    brokers = Brokers.of(context, DEFAULTS);
    counter = new SourceCounter(getName());
  }

  @Override
  public long getBatchSize() {
    return batchSize;
  }

  @Override
  protected void doStart() {
    isStopping = new CountDownLatch(1);
    consumer =
        Consumer.of(topic, channel)
            .lookup(brokers.lookupArray())
            .brokers(brokers.addressArray())
            .settings(brokers.settings())
            .startBatches(this::take);
    counter.start();
  }

  @Override
  protected void doStop() {
    if (consumer != null) { // null if startup failed, e.g. on an invalid setting
      isStopping.countDown();
      consumer.close();
    }
    counter.stop();
  }

  private void take(List<Message> messages) throws InterruptedException {
    for (int from = 0; from < messages.size(); from += batchSize) {
      List<Message> batch = messages.subList(from, Math.min(from + batchSize, messages.size()));
      if (isPut(batch)) {
        batch.forEach(Message::finish);
      } else {
        batch.forEach(message -> message.postpone(Duration.ZERO));
      }
    }
  }

  /**
   * Puts a batch into the Flume channel, blocking until the channel has capacity or the source
   * stops.
   */
  private boolean isPut(List<Message> batch) throws InterruptedException {
    counter.addToEventReceivedCount(batch.size());
    for (boolean isFirst = true; isStopping.getCount() > 0; isFirst = false) {
      try {
        getChannelProcessor().processEventBatch(events(batch)); // interceptors may change them
        counter.addToEventAcceptedCount(batch.size());
        return true;
      } catch (ChannelException e) {
        counter.incrementChannelWriteFail();
        if (isFirst) {
          LOG.warn(
              "{}/{}: waiting for the Flume channel to accept more events: {}",
              topic,
              channel,
              reason(e));
        }
        isStopping.await(PAUSE_MILLIS, TimeUnit.MILLISECONDS);
      }
    }
    return false;
  }

  /** The error message of the channel's own exception, which Flume may have wrapped. */
  private static String reason(ChannelException e) {
    return e.getCause() instanceof ChannelException cause ? cause.getMessage() : e.getMessage();
  }

  private static List<Event> events(List<Message> batch) {
    List<Event> events = new ArrayList<>(batch.size());
    for (Message message : batch) {
      Map<String, String> headers = new HashMap<>(message.headers());
      String added = add(headers, "topic", message.topic()) + add(headers, "id", message.id());
      if (!message.partitionKey().isEmpty()) {
        added += add(headers, KEY, message.partitionKey());
      }
      headers.put(ADDED, added);
      headers.putIfAbsent("timestamp", Long.toString(message.publishedAt().toEpochMilli()));
      events.add(EventBuilder.withBody(message.body(), headers));
    }
    return events;
  }

  /** Adds a header unless the publisher already set it. Returns its name if it was added. */
  private static String add(Map<String, String> headers, String name, String value) {
    return headers.putIfAbsent(name, value) == null ? name + " " : "";
  }
}
