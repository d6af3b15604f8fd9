package io.herald.tools.sink;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.pipe.Receipt;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * What every output must do with four difficult receivers: lose nothing, and keep the other
 * messages flowing. A subclass adapts it to one output.
 */
public abstract class OutputContract {
  /** A receiver with {@link Trouble#LIMITS_SIZE} takes no larger message or request, in bytes. */
  protected static final int SIZE_LIMIT = 64 << 10;

  /** A receiver with {@link Trouble#REJECTS_ONE} refuses the message that contains this word. */
  protected static final String POISON = "poison";

  private static final int COUNT = 60;

  /** How a receiver misbehaves. */
  protected enum Trouble {
    /** Accepts connections and closes them, until {@link Receiver#recover}. */
    CLOSES,
    /** Asks the output to wait, or stops reading, until {@link Receiver#recover}. */
    THROTTLES,
    /** Always refuses the message from {@link #poison}. */
    REJECTS_ONE,
    /** Always refuses more than {@link #SIZE_LIMIT}. */
    LIMITS_SIZE
  }

  /** The other end of an output. Its methods are called from the test's thread. */
  protected interface Receiver extends AutoCloseable {
    /** An output for this receiver, with its options set but not yet opened. Called once. */
    Output output() throws Exception;

    /** The body of each record that it has stored, including duplicates. */
    Collection<String> stored() throws Exception;

    /** Whether the output has run into {@link Trouble#CLOSES} or {@link Trouble#THROTTLES}. */
    boolean hasRefused();

    /** Ends that trouble. */
    void recover() throws Exception;

    @Override
    void close() throws IOException;
  }

  private final Source source = new Source();
  private final List<String> good = new ArrayList<>();
  private Receiver receiver;
  private Pipe pipe;

  /** Starts a receiver. */
  protected abstract Receiver receiver(Trouble trouble) throws Exception;

  /** The message that {@link Trouble#REJECTS_ONE} refuses. */
  protected Item poison(Item usual) {
    return usual;
  }

  @AfterEach
  void stop() throws Exception {
    if (pipe != null) {
      pipe.close();
    }
    if (receiver != null) {
      receiver.close();
    }
  }

  @Test
  void aReceiverThatAcceptsAndClosesLosesNothing() throws Exception {
    outlasts(Trouble.CLOSES);
  }

  @Test
  void aReceiverThatThrottlesLosesNothing() throws Exception {
    outlasts(Trouble.THROTTLES);
  }

  /** The message is also longer than the others, because syslog refuses nothing else. */
  @Test
  void aRejectedMessageIsKeptAndHarmsNoOther() throws Exception {
    start(Trouble.REJECTS_ONE);
    passes(poison(source.item("{\"text\":\"" + POISON.repeat(500) + "\"}")), 0);
  }

  /** The good messages together exceed the limit too. */
  @Test
  void aMessageAboveTheSizeLimitIsKeptWholeAndHarmsNoOther() throws Exception {
    start(Trouble.LIMITS_SIZE);
    passes(source.item("{\"text\":\"" + "x".repeat(2 * SIZE_LIMIT) + "\"}"), SIZE_LIMIT / 32);
  }

  private void start(Trouble trouble) throws Exception {
    receiver = receiver(trouble);
    pipe = Pipe.start(source, List.of(), receiver.output());
  }

  private void outlasts(Trouble trouble) throws Exception {
    start(trouble);
    source.offer(goodItems(COUNT, 0));
    Await.until("the receiver has refused", receiver::hasRefused);
    receiver.recover();
    source.offer(goodItems(COUNT, 0));

    awaitGoodOnes();
    assertThat(source.rejected).isEmpty();
    assertThat(receiver.stored()).isSubsetOf(good);
  }

  private void passes(Item bad, int padding) throws Exception {
    List<Item> items = new ArrayList<>(goodItems(COUNT / 2, padding));
    items.add(bad);
    items.addAll(goodItems(COUNT / 2, padding));
    source.offer(items);
    Await.until(
        "the bad message is rejected or stored",
        () -> {
          source.offer(goodItems(1, 0)); // an error may need later successes to be understood
          awaitGoodOnes();
          return source.rejected.contains(bad.text()) || source.finished.contains(bad.text());
        });

    assertThat(source.rejected).isSubsetOf(bad.text());
    List<String> others = new ArrayList<>(receiver.stored());
    others.removeAll(good);
    assertThat(Set.copyOf(others))
        .as("it is either stored whole or not at all")
        .isEqualTo(source.rejected.isEmpty() ? Set.of(bad.text()) : Set.of());
  }

  private void awaitGoodOnes() throws Exception {
    Await.until("the good messages are finished", () -> source.finished.containsAll(good));
    Await.until("they are stored", () -> Set.copyOf(receiver.stored()).containsAll(good));
  }

  private List<Item> goodItems(int count, int padding) {
    List<Item> items = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      good.add("{\"n\":%d,\"text\":\"%s\"}".formatted(good.size(), "y".repeat(padding)));
      items.add(source.item(good.get(good.size() - 1)));
    }
    return items;
  }

  /** An endless input that cannot offer an item again, like standard input. */
  private static final class Source implements Input {
    private final Set<String> finished = ConcurrentHashMap.newKeySet();
    private final Set<String> rejected = ConcurrentHashMap.newKeySet();
    private Feed feed;
    private int count;

    Item item(String body) {
      return NumberedInput.item(
          count++,
          body,
          new Receipt() {
            @Override
            public void stored() {
              finished.add(body);
            }

            @Override
            public void rejected(String reason) {
              rejected.add(body);
            }
          });
    }

    void offer(List<Item> items) {
      feed.offer(0, items);
    }

    @Override
    public void start(Feed started) {
      feed = started;
    }

    @Override
    public void close(Duration timeout) {}
  }
}
