package io.herald.tools.source;

import io.herald.client.BatchHandler;
import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import io.herald.tools.source.Deliveries.Delivery;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/** Turns the messages of one topic into items, within its share of the window. */
final class TopicFeeder implements BatchHandler {
  /** The approximate memory for a parsed header, excluding its text. */
  private static final int HEADER_BYTES = 150;

  /**
   * What the topics of an input share.
   *
   * @param deadLetter dead-letters a message for a reason
   */
  record Shared(
      Deliveries deliveries,
      java.util.function.Consumer<List<Item>> feed,
      BiConsumer<Message, String> deadLetter) {}

  private final Shared shared;
  private final TopicWindow.Share window;
  private final CompletableFuture<Consumer> consumer = new CompletableFuture<>();
  private int readyCount;

  TopicFeeder(Shared shared, TopicWindow.Share window) {
    this.shared = shared;
    this.window = window;
    this.readyCount = window.readyCount();
  }

  /** Starts consuming. The consumer's {@code max_in_flight} is the most that it will be given. */
  Consumer start(Consumer.Builder builder) {
    Consumer started = builder.initialMaxInFlight(readyCount).startBatches(this);
    consumer.complete(started);
    return started;
  }

  @Override
  public void handle(List<Message> messages) {
    messages.forEach(Message::finishLater);
    try {
      window.awaitRoom();
    } catch (InterruptedException closed) {
      return; // the consumer has postponed them
    }
    Consumer source = consumer.join();
    int connections = Math.max(1, source.stats().connections());
    List<Delivery> deliveries = shared.deliveries().add(messages, readyCount / connections + 1);
    List<Item> items = new ArrayList<>(messages.size());
    long bytes = 0;
    for (int n = 0; n < messages.size(); n++) {
      if (deliveries.get(n) != null) {
        Item item = item(messages.get(n), deliveries.get(n));
        items.add(item);
        bytes += ((InFlight) item.receipt()).size;
      }
    }
    if (items.isEmpty()) {
      return;
    }
    window.add(items.size(), bytes, System.nanoTime());
    if (window.readyCount() != readyCount) {
      readyCount = window.readyCount();
      source.maxInFlight(readyCount);
    }
    shared.feed().accept(items);
  }

  private Item item(Message message, Delivery delivery) {
    Map<String, String> headers = message.headers();
    String key = key(message);
    int size = TopicWindow.OVERHEAD_BYTES + message.body().length + key.length();
    for (Map.Entry<String, String> header : headers.entrySet()) {
      // The text is buffered as received, parsed, and encoded again by the output.
      size += HEADER_BYTES + 3 * (header.getKey().length() + header.getValue().length());
    }
    return new Item(
        message.topic(),
        id(message),
        message.timestampNanos(),
        message.attempts(),
        key,
        headers,
        message.body(),
        new InFlight(delivery, size, message.siteId(), message.topic()),
        false);
  }

  /**
   * An ordered topic orders messages without a key by their partition. Only a key can take that
   * order to another topic or to Kafka, so they get one that names the partition.
   */
  private static String key(Message message) {
    OptionalInt partition = message.orderedPartition();
    return message.partitionKey().isEmpty() && partition.isPresent()
        ? "partition-" + partition.getAsInt()
        : message.partitionKey();
  }

  /**
   * Builds a unique ID, because messages from different topics or brokers may have the same NSQ ID.
   */
  private static String id(Message message) {
    return message.id() + "-" + Long.toString(message.timestampNanos(), Character.MAX_RADIX);
  }

  private final class InFlight implements Receipt {
    private final Delivery delivery;
    private final int size;
    private final String siteId;
    private final String topic;

    InFlight(Delivery delivery, int size, String siteId, String topic) {
      this.topic = topic;
      this.siteId = siteId;
      this.delivery = delivery;
      this.size = size;
    }

    @Override
    public boolean isFromBroker() {
      return true;
    }

    @Override
    public String siteId() {
      return siteId;
    }

    @Override
    public String sourceTopic() {
      return topic;
    }

    @Override
    public void stored() {
      window.release(size);
      shared.deliveries().finish(delivery);
    }

    @Override
    public boolean postpone(Duration delay) {
      giveBack(message -> message.postpone(delay));
      return true;
    }

    @Override
    public boolean retry(Duration delay) {
      giveBack(message -> message.requeue(delay));
      return true;
    }

    @Override
    public void rejected(String reason) {
      giveBack(message -> shared.deadLetter().accept(message, reason));
    }

    private void giveBack(java.util.function.Consumer<Message> outcome) {
      window.release(size);
      shared.deliveries().giveBack(delivery, outcome);
    }
  }
}
