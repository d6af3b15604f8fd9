package io.herald.benchmarks;

import io.herald.common.concurrent.DaemonThread;
import io.herald.testkit.Await;
import io.herald.testkit.BrokerRejectedException;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * What applications do to a site. Every step does the same work under new names and keys, so
 * whatever grows from step to step is a leak.
 */
final class SoakLoad implements AutoCloseable {
  private static final int PUBLISHERS = 4;
  private static final int JOBS_PER_PUBLISHER = 100;
  private static final int NEW_REMINDERS = 15;

  /** A reminder is replaced in this many steps minus one, and then fires or is canceled. */
  private static final int REMINDER_VERSIONS = 3;

  private static final int FAILS_ONCE_ONE_IN = 20;
  private static final int ALWAYS_FAILS_ONE_IN = 200;
  private static final String PADDING = " ".repeat(200);
  private static final Pattern JOB = Pattern.compile("job (\\d+)");
  private static final Duration RETRY_AFTER = Duration.ofMillis(100);
  private static final Duration RETRY_LIMIT = Duration.ofMinutes(3);

  /** Each consumer's topic and channel. The dead letters of the first go to the third. */
  private static final List<String> CONSUMERS =
      List.of("jobs work", "jobs ordered", "failed main", "reminders main", "ticks main");

  private static final List<String> PAGES =
      List.of(
          "/metrics",
          "/stats?format=json",
          "/diagnosis",
          "/channel/dead/reasons?topic=jobs&channel=work");

  private final LocalSite site;
  private final SoakClock clock;
  private final int jobsPerPublisher;
  private final int newReminders;
  private final Set<String> unfinished = ConcurrentHashMap.newKeySet();
  private final Map<String, Long> finished = new ConcurrentSkipListMap<>();
  private volatile boolean isClosed;

  private interface Session {
    void run(NsqConnection connection) throws IOException;
  }

  SoakLoad(LocalSite site, SoakClock clock, double scale) throws Exception {
    this.site = site;
    this.clock = clock;
    this.jobsPerPublisher = (int) Math.ceil(JOBS_PER_PUBLISHER * scale);
    this.newReminders = (int) Math.ceil(NEW_REMINDERS * scale);
    site.change("/topic/create?topic=jobs&partition_num=2");
    List.of("failed", "reminders", "ticks")
        .forEach(topic -> connect(0, each -> each.sub(topic, "main")));
    site.change("/channel/create?topic=jobs&channel=work");
    site.change("/channel/config?topic=jobs&channel=work&max-attempts=3&dead-letter-topic=failed");
    site.change("/channel/create?topic=jobs&channel=ordered");
    site.change("/channel/config?topic=jobs&channel=ordered&order-by=key");
    site.change("/topic/schedule?topic=ticks&name=hourly&cron=0+*+*+*+*", "tick");
    for (int i = 0; i < CONSUMERS.size(); i++) {
      int node = i;
      new DaemonThread("consumer").start(() -> keepConsuming(node, CONSUMERS.get(node)));
    }
  }

  /** The number of messages that each consumer has finished. */
  Map<String, Long> finished() {
    return finished;
  }

  /**
   * Runs one step, and waits until its jobs are done. Returns the number of its publishes.
   *
   * @param length the time by which the clock will advance before the next step
   */
  int run(int step, Duration length) throws Exception {
    IntStream.range(step * PUBLISHERS, (step + 1) * PUBLISHERS)
        .parallel()
        .forEach(this::publishJobs);
    remind(step, clock.now().plus(length.multipliedBy(REMINDER_VERSIONS)));
    comeAndGo(step);
    for (Target node : site.nodes) {
      for (String page : PAGES) {
        site.await(
            page, () -> LocalSite.send("GET", LocalSite.address(node) + page, "").isPresent());
      }
    }
    site.await("the jobs of step " + step, unfinished::isEmpty);
    return PUBLISHERS * jobsPerPublisher + newReminders * REMINDER_VERSIONS;
  }

  private void publishJobs(int publisher) {
    int[] next = {publisher * jobsPerPublisher};
    int end = next[0] + jobsPerPublisher;
    for (int job = next[0]; job < end; job++) {
      unfinished.add((job % ALWAYS_FAILS_ONE_IN == 0 ? "failed main " : "jobs work ") + job);
      unfinished.add("jobs ordered " + job);
    }
    connect(
        publisher,
        connection -> {
          connection.identify("{\"client_id\":\"publisher-" + publisher + "\"}");
          for (; next[0] < end; next[0]++) {
            int job = next[0];
            connection.pub(
                "jobs key=order-" + job / 4 + " once=job-" + job, "job " + job + PADDING);
          }
        });
  }

  private void remind(int step, Instant due) {
    int first = step * newReminders;
    connect(
        step,
        connection -> {
          for (int user = first; user < first + newReminders * REMINDER_VERSIONS; user++) {
            String action =
                user < first + newReminders / 3 ? "cancel=true" : "replace=true at=" + due;
            connection.pub("reminders key=user-" + user + " " + action, user + PADDING);
          }
        });
  }

  /** Ephemeral channels and topics, and a durable topic, channel and schedule of one step. */
  private void comeAndGo(int step) throws Exception {
    String name = "visit-" + step;
    for (String topic : List.of(name + "#ephemeral", name, "jobs")) {
      connect(
          step,
          connection -> {
            connection.identify("{\"client_id\":\"" + name + "\"}");
            connection.sub(topic, name + "#ephemeral");
            if (!topic.equals("jobs")) {
              connection.pub(topic, name);
            }
          });
    }
    site.change("/channel/create?topic=ticks&channel=" + name);
    site.change("/topic/schedule?topic=ticks&cron=*+*+*+*+*&name=" + name, name);
    site.change("/topic/schedule/delete?topic=ticks&name=" + name);
    site.change("/channel/delete?topic=ticks&channel=" + name);
    site.change("/topic/delete?topic=" + name);
  }

  private void keepConsuming(int node, String consumer) {
    String[] names = consumer.split(" ", 2);
    connect(
        node,
        connection -> {
          connection.sub(names[0], names[1]);
          connection.rdy(50);
          while (!isClosed) {
            try {
              for (var message : connection.delivery(RETRY_AFTER).stream().toList()) {
                handle(connection, consumer, message);
              }
            } catch (BrokerRejectedException late) {
              // The clock has moved while a message was in flight, which is then redelivered.
            }
          }
        });
  }

  private void handle(NsqConnection connection, String consumer, ReceivedMessage message)
      throws IOException {
    Matcher number = JOB.matcher(message.text()); // a dead letter quotes the body
    int job = number.find() ? Integer.parseInt(number.group(1)) : -1;
    if (consumer.startsWith("jobs")) {
      if ((job % FAILS_ONCE_ONE_IN == 0 && message.attempt() == 1)
          || (job % ALWAYS_FAILS_ONE_IN == 0 && consumer.equals("jobs work"))) {
        connection.req(message.id(), Duration.ofMillis(1));
        return;
      }
    }
    connection.fin(message.id());
    finished.merge(consumer, 1L, Long::sum);
    unfinished.remove(consumer + " " + job);
  }

  /** Runs a session on a new connection, and starts it again after a failure, as clients do. */
  private void connect(int node, Session session) {
    for (long failures = 0; !isClosed; failures++, Await.pass(RETRY_AFTER)) {
      try (var connection = NsqConnection.open(site.nodes.get(node % site.nodes.size()).tcp())) {
        session.run(connection);
        return;
      } catch (IOException failure) {
        if (failures > RETRY_LIMIT.dividedBy(RETRY_AFTER)) {
          throw new IllegalStateException(failure + "; see " + site.directory, failure);
        }
      }
    }
  }

  @Override
  public void close() {
    isClosed = true;
  }
}
