package io.herald.benchmarks;

import static io.herald.benchmarks.FleetWorker.CHANNEL;
import static java.nio.charset.StandardCharsets.US_ASCII;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.benchmarks.FleetCase.Event;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** One run of a {@link FleetCase} on one broker, with a separate topic. */
final class Fleet implements FleetWorker.Jobs {
  private static final int LIMIT_MILLIS = 90_000;
  private static final int FIRST_EVENT_MILLIS = 1000;
  private static final int REPEAT_MILLIS = 1500;
  private static final int RESTART_MILLIS = 500;
  private static final int POLL_MILLIS = 250;
  private static final int BUSY_POLL_MILLIS = 5000;
  private static final int BATCH = 1000;

  private final Target target;
  private final FleetCase spec;
  private final String topic;
  private final ScheduledExecutorService timer;
  private final List<FleetWorker> workers = new ArrayList<>();
  private long startNanos;

  // The lock of this object guards the rest. All sets except for "started" hold only healthy jobs.
  private final BitSet started = new BitSet();
  private final BitSet undone = new BitSet();
  private final BitSet abandoned = new BitSet();
  private int restartsDue;
  private long doneAt;
  private int duplicates;
  private int crashes;

  /** Creates the topic and its channel. */
  Fleet(Target target, FleetCase spec, ScheduledExecutorService timer) throws IOException {
    this.target = target;
    this.spec = spec;
    this.topic = spec.name() + "-" + Long.toHexString(System.nanoTime());
    this.timer = timer;
    IntStream.range(0, spec.jobs()).filter(spec::isHealthy).forEach(undone::set);
    target.createChannel(topic, CHANNEL);
  }

  /** Runs until the channel is empty, because a job can become a dead letter after it is done. */
  FleetOutcome run() throws IOException, InterruptedException {
    try {
      if (spec.event() == Event.HUNG) {
        startWorker().hang();
      }
      for (int i = 0; i < spec.workers(); i++) {
        startWorker();
      }
      startNanos = System.nanoTime();
      publish();
      for (int repeat = 0; repeat < spec.event().repeats; repeat++) {
        replaceWorkers(FIRST_EVENT_MILLIS + repeat * REPEAT_MILLIS);
      }
      long emptyAt = awaitEmpty();
      workers.forEach(FleetWorker::kill);
      return outcome(emptyAt, deadLetters());
    } finally {
      workers.forEach(FleetWorker::kill);
      target.deleteTopic(topic);
      target.deleteTopic(deadLetterTopic());
    }
  }

  private FleetWorker startWorker() throws IOException {
    FleetWorker worker = new FleetWorker(target, spec, this, timer);
    workers.add(worker);
    worker.subscribe(topic);
    return worker;
  }

  private void publish() throws IOException {
    List<byte[]> bodies =
        IntStream.range(0, spec.jobs()).mapToObj(job -> ("" + job).getBytes(US_ASCII)).toList();
    try (NsqConnection connection = NsqConnection.open(target.tcp())) {
      for (int from = 0; from < bodies.size(); from += BATCH) {
        connection.mpub(topic, bodies.subList(from, Math.min(bodies.size(), from + BATCH)));
      }
    }
  }

  private void replaceWorkers(int at) throws IOException, InterruptedException {
    int count = spec.workers();
    List<FleetWorker> old = List.copyOf(workers.subList(workers.size() - count, workers.size()));
    for (int i = 0; i < count; i++) {
      switch (spec.event()) {
        case KILL_ALL_X1, KILL_ALL_X6 -> {
          sleepUntil(at);
          old.forEach(FleetWorker::kill);
          sleepUntil(at + RESTART_MILLIS);
        }
        case DEPLOY_KILL_X1, DEPLOY_KILL_X6 -> {
          sleepUntil(at + i * REPEAT_MILLIS / count);
          old.get(i).kill();
        }
        default -> {
          sleepUntil(at + i * REPEAT_MILLIS / count);
          old.get(i).stop();
        }
      }
      startWorker();
    }
  }

  /** Restarts crashed workers meanwhile. Returns the time, or -1 at the time limit. */
  private long awaitEmpty() throws IOException, InterruptedException {
    long polledAt = now();
    long emptyAt = -1;
    while (now() < LIMIT_MILLIS) {
      int restarts = awaitCrashes();
      sleepUntil(restarts > 0 ? now() + RESTART_MILLIS : 0);
      for (int i = 0; i < restarts; i++) {
        startWorker();
      }
      if (emptyAt >= 0 || isSettled() || now() - polledAt > BUSY_POLL_MILLIS) {
        polledAt = now();
        if (!isEmpty()) {
          emptyAt = -1;
        } else if (emptyAt < 0) {
          emptyAt = polledAt; // needs a second look: nsqd does not read its counters atomically
        } else {
          return emptyAt;
        }
      }
    }
    return -1;
  }

  private synchronized int awaitCrashes() throws InterruptedException {
    long end = now() + POLL_MILLIS;
    while (restartsDue == 0 && now() < end) {
      TimeUnit.MILLISECONDS.timedWait(this, end - now());
    }
    int count = restartsDue;
    restartsDue = 0;
    return count;
  }

  private synchronized boolean isSettled() {
    return undone.stream().allMatch(abandoned::get);
  }

  private boolean isEmpty() throws IOException, InterruptedException {
    JsonNode channel = channelStats();
    return channel.path("message_count").asInt() >= spec.jobs()
        && Stream.of("depth", "blocked_depth", "in_flight_count", "deferred_count")
            .allMatch(field -> channel.path(field).asInt() == 0);
  }

  private JsonNode channelStats() throws IOException, InterruptedException {
    return target.stats(topic).at("/topics/0/channels/0");
  }

  private String deadLetterTopic() {
    return topic + "." + CHANNEL + ".dead";
  }

  /** The healthy jobs among the dead letters. nsqd has none. */
  private BitSet deadLetters() throws IOException, InterruptedException {
    BitSet dead = new BitSet();
    int count = channelStats().path("dead_lettered_count").asInt();
    if (count > 0) {
      ObjectMapper json = new ObjectMapper();
      try (NsqConnection connection = NsqConnection.open(target.tcp())) {
        connection.sub(deadLetterTopic(), "redrive");
        connection.rdy(BATCH);
        for (int i = 0; i < count; i++) {
          ReceivedMessage letter = connection.delivery();
          int job = Integer.parseInt(json.readTree(letter.body()).path("body").asText());
          dead.set(job, spec.isHealthy(job));
          connection.fin(letter.id());
        }
      }
    }
    return dead;
  }

  private synchronized FleetOutcome outcome(long emptyAt, BitSet dead) {
    long end = undone.isEmpty() ? doneAt : emptyAt;
    undone.andNot(dead);
    int lost = (int) undone.stream().filter(job -> emptyAt >= 0 || abandoned.get(job)).count();
    int left = undone.cardinality() - lost;
    double seconds = (end < 0 ? LIMIT_MILLIS : end) / 1000.0;
    return new FleetOutcome(
        seconds, end < 0, emptyAt / 1000.0, left, lost, dead.cardinality(), duplicates, crashes);
  }

  @Override
  public synchronized int start(int job, FleetWorker worker) {
    if (spec.crashes(job)) {
      worker.kill();
      crashes++;
      restartsDue++;
      notifyAll();
    }
    boolean isSlow = spec.isSlow(job) && (spec.event() == Event.SLOW_ALWAYS || !started.get(job));
    started.set(job);
    return isSlow ? spec.timeoutMillis() + 1000 : spec.jobMillis();
  }

  @Override
  public synchronized void done(int job) {
    if (undone.get(job)) {
      undone.clear(job);
      doneAt = now();
    } else if (spec.isHealthy(job)) {
      duplicates++;
    }
  }

  @Override
  public synchronized void abandoned(int job) {
    abandoned.set(job, spec.isHealthy(job));
  }

  /** go-nsq would reconnect after a minute, which is longer than most cases. */
  @Override
  public void disconnected(IOException cause) {
    System.err.printf("%s: %s dropped a worker: %s%n", spec.name(), target.name(), cause);
  }

  /** Milliseconds since the start of the run. */
  private long now() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
  }

  private void sleepUntil(long at) throws InterruptedException {
    TimeUnit.MILLISECONDS.sleep(at - now());
  }
}
