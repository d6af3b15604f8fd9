package io.herald.tools.pipe;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PipeTest {

  /** Offers several items immediately, one per batch. */
  private record Some(int rank, String name, int count, Receipt receipt) implements Input {
    @Override
    public void start(Feed feed) {
      for (int i = 0; i < count; i++) {
        byte[] body = (name + i).getBytes(UTF_8);
        feed.offer(rank, List.of(new Item("t", name + i, 1, 1, body, receipt)));
      }
      feed.complete();
    }

    @Override
    public void close(Duration timeout) {}
  }

  /** Passes one item per interval. */
  private static final class Delaying implements Step {
    private final long start = System.nanoTime();
    private final Duration each;
    private int count;

    Delaying(Duration each) {
      this.each = each;
    }

    @Override
    public Optional<Item> apply(Item item) {
      count++;
      return Optional.of(item);
    }

    @Override
    public Duration delay() {
      return each.multipliedBy(count).minusNanos(System.nanoTime() - start);
    }
  }

  @Test
  void urgentItemsGoFirstAndThePipeEndsWithTheLastInput() throws Exception {
    CompletableFuture<Void> opened = new CompletableFuture<>();
    Collected output = new Collected(10, opened);
    Input urgent =
        new Input() {
          @Override
          public void start(Feed feed) {
            new Some(1, "urgent", 100, Receipt.NONE).start(feed);
            opened.complete(null); // not before all of them wait
          }

          @Override
          public void close(Duration timeout) {}
        };
    Input inputs = MergedInput.of(List.of(new Some(5, "slow", 100, Receipt.NONE), urgent));
    try (Pipe pipe = Pipe.start(inputs, List.of(), output)) {
      pipe.ended().toCompletableFuture().join();
      List<String> texts = output.texts();
      assertThat(texts).hasSize(200);
      // Only what the output asked for before all urgent ones had come may precede them.
      assertThat(texts.subList(0, 140)).filteredOn(text -> text.startsWith("urgent")).hasSize(100);
    }
  }

  @Test
  void aStepThatCannotLoadItsLibraryEndsThePipe() throws Exception {
    Step broken =
        item -> {
          throw new NoClassDefFoundError("codec");
        };
    Collected output = new Collected();
    try (Pipe pipe = Pipe.start(new Some(0, "", 3, Receipt.NONE), List.of(broken), output)) {
      assertThatThrownBy(pipe.ended().toCompletableFuture()::join)
          .hasCauseInstanceOf(NoClassDefFoundError.class);
      assertThat(pipe.stats().rejected()).isZero();
    }
    assertThat(output.items()).isEmpty();
  }

  @Test
  void itemsThatAStepDelaysComeLaterInOrder() throws Exception {
    Collected output = new Collected();
    long before = System.nanoTime();
    try (Pipe pipe =
        Pipe.start(
            new Some(0, "", 40, Receipt.NONE),
            List.of(new Delaying(Duration.ofMillis(10))),
            output)) {
      pipe.ended().toCompletableFuture().join();
    }
    assertThat(System.nanoTime() - before).isGreaterThan(Duration.ofMillis(400).toNanos());
    assertThat(output.texts())
        .isEqualTo(IntStream.range(0, 40).mapToObj(Integer::toString).toList());
  }

  @Test
  void delayedItemsAreGivenBackWhenThePipeCloses() throws Exception {
    AtomicInteger givenBack = new AtomicInteger();
    Receipt receipt =
        new Receipt() {
          @Override
          public boolean postpone(Duration delay) {
            givenBack.incrementAndGet();
            return true;
          }
        };
    Collected output = new Collected();
    Pipe pipe =
        Pipe.start(new Some(0, "", 3, receipt), List.of(new Delaying(Duration.ofHours(1))), output);
    pipe.close();
    assertThat(givenBack).hasValue(3);
    assertThat(output.items()).isEmpty();
  }

  @Test
  void aPipeWhoseInputHasLostSomethingFailsWhenAllElseIsStored() throws Exception {
    Input failing =
        new Input() {
          @Override
          public void start(Feed feed) {
            feed.fail(new IOException("a line was lost"));
            new Some(0, "", 5, Receipt.NONE).start(feed);
          }

          @Override
          public void close(Duration timeout) {}
        };
    Collected output = new Collected();
    try (Pipe pipe = Pipe.start(failing, List.of(), output)) {
      assertThatThrownBy(() -> pipe.ended().toCompletableFuture().join())
          .isInstanceOf(CompletionException.class)
          .hasRootCauseMessage("a line was lost");
      assertThat(output.items()).hasSize(5);
    }
  }

  /** Each item is returned to its source and would be redelivered much later. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("long")
  void anOutputThatFailsEverythingIsRetriedWithBackoff(boolean isServerError) throws Exception {
    AtomicInteger asked = new AtomicInteger();
    AtomicBoolean isBusy = new AtomicBoolean(true);
    Output busy =
        new Output() {
          @Override
          public CompletionStage<List<Failure>> write(List<Item> items) {
            asked.incrementAndGet();
            if (isServerError && isBusy.get()) {
              return CompletableFuture.failedStage(new ServerErrorException("broken"));
            }
            return CompletableFuture.completedStage(
                isBusy.get()
                    ? List.of(new Failure(items.get(0), "busy", Fault.EITHER))
                    : List.of());
          }

          @Override
          public int batchMax() {
            return 1;
          }

          @Override
          public int parallelism() {
            return 10;
          }
        };
    Receipt requeued =
        new Receipt() {
          @Override
          public boolean retry(Duration delay) {
            return true;
          }
        };
    int count = 10_000;
    try (Pipe pipe = Pipe.start(new Some(0, "", count, requeued), List.of(), busy)) {
      Await.pass(Duration.ofSeconds(1));
      assertThat(asked).hasValueLessThan(count / 10);
      isBusy.set(false);
      pipe.ended().toCompletableFuture().join();
      assertThat(asked).hasValue(count);
      assertThat(pipe.stats().stored()).isGreaterThan(count - count / 10);
    }
  }

  /** Other messages would overtake one that is given back. */
  @Test
  void anItemThatTheDestinationDeniesIsKept() throws Exception {
    AtomicInteger givenBack = new AtomicInteger();
    Receipt receipt =
        new Receipt() {
          @Override
          public boolean postpone(Duration delay) {
            givenBack.incrementAndGet();
            return true;
          }
        };
    AtomicBoolean denies = new AtomicBoolean(true);
    Output output =
        items ->
            CompletableFuture.completedStage(
                denies.getAndSet(false)
                    ? List.of(new Output.Failure(items.get(0), "403", Fault.DESTINATION))
                    : List.of());

    try (Pipe pipe = Pipe.start(new Some(0, "", 3, receipt), List.of(), output)) {
      pipe.ended().toCompletableFuture().join();
      assertThat(pipe.stats().stored()).isEqualTo(3);
    }
    assertThat(givenBack).hasValue(0);
  }

  /** Fails the items whose text matches, one per write. */
  private record Failing(Predicate<String> fails, Fault fault) implements Output {
    @Override
    public CompletionStage<List<Failure>> write(List<Item> items) {
      Item item = items.get(0);
      return CompletableFuture.completedStage(
          fails.test(item.text()) ? List.of(new Failure(item, "no", fault)) : List.of());
    }

    @Override
    public int batchMax() {
      return 1;
    }
  }

  @ParameterizedTest
  @CsvSource({"SUSPECT, 1", "EITHER, 0"})
  void laterItemsOvertakeOneThatMayBeBad(Fault fault, int rejected) throws Exception {
    Output output = new Failing("0"::equals, fault);
    try (Pipe pipe = Pipe.start(new Some(0, "", 3, Receipt.NONE), List.of(), output)) {
      Await.until("the others are stored", () -> pipe.stats().stored() == 2);
      Await.until(
          "it is retried", pipe::stats, stats -> stats.failedAttempts() + stats.rejected() > 1);
      assertThat(pipe.stats().rejected()).isEqualTo(rejected);
    }
  }

  @Test
  void nothingIsRejectedWhileEveryItemIsASuspect() throws Exception {
    AtomicInteger writes = new AtomicInteger();
    Output output = new Failing(any -> writes.incrementAndGet() <= 4, Fault.SUSPECT);
    try (Pipe pipe = Pipe.start(new Some(0, "", 3, Receipt.NONE), List.of(), output)) {
      pipe.ended().toCompletableFuture().join();
      assertThat(pipe.stats().stored()).isEqualTo(3);
    }
  }

  @Test
  @Tag("long")
  void aPipeFailsIfItsLastItemRemainsASuspect() throws Exception {
    Output output = new Failing("2"::equals, Fault.SUSPECT);
    try (Pipe pipe = Pipe.start(new Some(0, "", 3, Receipt.NONE), List.of(), output)) {
      assertThatThrownBy(() -> pipe.ended().toCompletableFuture().join())
          .hasMessageContaining("did not accept all messages");
      assertThat(pipe.stats().rejected()).isZero();
    }
  }

  @Test
  void overlappingWritesProveNothingAboutASuspect() {
    Suspects suspects = new Suspects(Item::topic);
    Item suspect = new Item("t", "1", 1, 1, new byte[1], Receipt.NONE);
    List<Item> other = List.of(suspect.withKey("other"));
    long beforeFailure = suspects.writeStarted(other);
    assertThat(suspects.failed(suspect)).isZero();
    suspects.accepted(other, beforeFailure);
    suspects.accepted(List.of(suspect.withTopic("elsewhere")), suspects.writeStarted(other));

    suspects.writeStarted(List.of(suspect));
    suspects.accepted(other, suspects.writeStarted(other));
    assertThat(suspects.failed(suspect)).isZero();

    suspects.writeStarted(List.of(suspect));
    assertThat(suspects.failed(suspect)).isOne();
  }

  /** With a pause after each bad item, this would take hours. */
  @Test
  void aRunOfItemsThatCauseServerErrorsDoesNotStopTheRest() throws Exception {
    Output picky =
        new Output() {
          @Override
          public CompletionStage<List<Failure>> write(List<Item> items) {
            return items.get(0).body().length < 4 // the first 1,000
                ? CompletableFuture.failedStage(new ServerErrorException("broken"))
                : CompletableFuture.completedStage(List.of());
          }
        };
    Receipt requeued =
        new Receipt() {
          @Override
          public boolean retry(Duration delay) {
            return true;
          }
        };
    try (Pipe pipe = Pipe.start(new Some(0, "", 1500, requeued), List.of(), picky)) {
      Await.until("the good items are stored", () -> pipe.stats().stored() == 500);
      assertThat(pipe.stats().failedAttempts()).isEqualTo(1000);
    }
  }

  /** The items date from 1970: a pipe lags while they are waiting, but not when it is idle. */
  @Test
  void aPipeIsBehindOnlyWhileSomethingWaits() throws Exception {
    CompletableFuture<Void> opened = new CompletableFuture<>();
    Collected output = new Collected(10, opened);
    try (Pipe pipe = Pipe.start(new Some(0, "", 5, Receipt.NONE), List.of(), output)) {
      Await.until("it is behind", pipe::stats, stats -> stats.lagNanos() > 0);
      opened.complete(null);
      pipe.ended().toCompletableFuture().join();
      assertThat(pipe.stats().lagNanos()).isZero();
    }
  }

  @Test
  void anOutputThatLacksANativeLibraryIsRetried() throws Exception {
    List<String> stored = new CopyOnWriteArrayList<>();
    Output output =
        new BlockingOutput() {
          private boolean isComplete;

          @Override
          protected List<Failure> store(List<Item> items) {
            if (!isComplete) {
              isComplete = true;
              throw new UnsatisfiedLinkError("/tmp is mounted noexec");
            }
            items.forEach(item -> stored.add(item.text()));
            return List.of();
          }
        };
    try (Pipe pipe = Pipe.start(new Some(0, "", 1, Receipt.NONE), List.of(), output)) {
      pipe.ended().toCompletableFuture().get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    }
    assertThat(stored).containsExactly("0");
  }

  @Test
  void linesThatTheInputRejectsAreCounted() throws Exception {
    Input input =
        new Input() {
          @Override
          public void start(Feed feed) {
            feed.countRejected();
            new Some(0, "", 2, Receipt.NONE).start(feed);
          }

          @Override
          public void close(Duration timeout) {}
        };
    try (Pipe pipe = Pipe.start(input, List.of(), new Collected())) {
      pipe.ended().toCompletableFuture().join();
      assertThat(pipe.stats().received()).isEqualTo(3);
      assertThat(pipe.stats().rejected()).isOne();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theInputLearnsWhetherTheReaderHasLeftOrFailed(boolean hasLeft) throws Exception {
    CompletableFuture<Feed> started = new CompletableFuture<>();
    Input input =
        new Input() {
          @Override
          public void start(Feed feed) {
            started.complete(feed);
            new Some(0, "", 1, Receipt.NONE).start(feed);
          }

          @Override
          public void close(Duration timeout) {}
        };
    IOException gone =
        hasLeft
            ? new Output.GoneException("closed")
            : new Output.GoneException("full", new IOException());
    Output output = items -> CompletableFuture.failedStage(gone);
    try (Pipe pipe = Pipe.start(input, List.of(), output)) {
      assertThatThrownBy(() -> pipe.ended().toCompletableFuture().join()).hasCause(gone);
      assertThat(started.join().isDeclined()).isEqualTo(hasLeft);
    }
  }

  @Test
  void anOutputThatCannotOpenIsClosed() {
    AtomicBoolean isClosed = new AtomicBoolean();
    Output output =
        new Output() {
          @Override
          public void open() throws IOException {
            throw new IOException("no such host");
          }

          @Override
          public CompletionStage<List<Failure>> write(List<Item> items) {
            return CompletableFuture.completedStage(List.of());
          }

          @Override
          public void close() {
            isClosed.set(true);
          }
        };
    assertThatThrownBy(() -> Pipe.start(new Some(0, "", 1, Receipt.NONE), List.of(), output))
        .hasMessage("no such host");
    assertThat(isClosed).isTrue();
  }

  @Test
  void aStepThatCannotWorkStopsTheStart() {
    List<Item> passed = new ArrayList<>();
    Step broken =
        new Step() {
          @Override
          public void start() throws IOException {
            throw new IOException("no key");
          }

          @Override
          public Optional<Item> apply(Item item) {
            passed.add(item);
            return Optional.of(item);
          }
        };
    assertThatThrownBy(
            () -> Pipe.start(new Some(0, "", 5, Receipt.NONE), List.of(broken), new Collected()))
        .hasMessage("no key");
    assertThat(passed).isEmpty();
  }

  @Test
  void aRetriedWriteIsOvertakenOnlyByOtherKeys() throws Exception {
    List<String> started = new CopyOnWriteArrayList<>();
    CompletableFuture<List<Output.Failure>> firstWrite = new CompletableFuture<>();
    Output output =
        new Output() {
          @Override
          public CompletionStage<List<Failure>> write(List<Item> items) {
            started.add(items.get(0).text());
            return started.size() == 1 ? firstWrite : CompletableFuture.completedStage(List.of());
          }

          @Override
          public int batchMax() {
            return 1;
          }

          @Override
          public int parallelism() {
            return 10;
          }
        };
    Step evenAndOdd = item -> Optional.of(item.withKey("k" + Integer.parseInt(item.text()) % 2));
    try (Pipe pipe = Pipe.start(new Some(0, "", 6, Receipt.NONE), List.of(evenAndOdd), output)) {
      Await.until("the odd items", pipe::stats, stats -> stats.stored() >= 3);
      firstWrite.completeExceptionally(new IOException("unreachable"));
      pipe.ended().toCompletableFuture().join();
    }
    assertThat(started).containsExactly("0", "1", "3", "5", "0", "2", "4");
  }
}
