package io.herald.broker.delivery;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The workers of one channel and their jobs, in simulated milliseconds. Subclasses dispatch. */
abstract class ConsumerSimulation {
  /** The time between a client and its node, in each direction. */
  private static final int NETWORK_MILLIS = 1;

  /** For how long an HTTP request collects messages, as in {@code PolledConsumer}. */
  private static final int GATHER_MILLIS = 20;

  private record Event(long at, long number, Runnable action) {}

  /** The body of a message. */
  static final class Job {
    final double size; // multiplies the time that a worker needs
    long publishedMillis;
    long startedMillis;
    long doneMillis; // 0 = not yet

    Job(double size) {
      this.size = size;
    }
  }

  enum Response {
    FIN,
    REQ,
    TOUCH
  }

  record Message(Job job, Consumer<Response> respond) {}

  /** The broker's end of a connection. */
  interface Connection {
    void ready(int count);

    void close();

    int inFlight();
  }

  final SplittableRandom random;
  final List<Worker> workers = new ArrayList<>();
  final List<Job> jobs = new ArrayList<>();
  long now = 1000;
  int timeoutMillis = 60_000;
  private final PriorityQueue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::at).thenComparingLong(Event::number));
  private long numbers;

  ConsumerSimulation(long seed) {
    random = new SplittableRandom(seed);
  }

  abstract Connection connect(Worker worker);

  abstract void append(int partition, List<Job> batch);

  /** Called before the clock advances to this time. */
  void advancing(long to) {}

  void after(long millis, Runnable action) {
    events.add(new Event(now + millis, numbers++, action));
  }

  void every(long millis, Runnable action) {
    after(
        millis,
        () -> {
          action.run();
          every(millis, action);
        });
  }

  /** Adds a worker that needs {@code millis} for a job of size 1. */
  Worker add(int ready, int handlers, int millis) {
    Worker worker = new Worker(ready, handlers, millis);
    workers.add(worker);
    after(0, worker::connect);
    return worker;
  }

  void publish(int partition, List<Job> batch) {
    batch.forEach(job -> job.publishedMillis = now);
    jobs.addAll(batch);
    append(partition, batch);
  }

  /** Publishes jobs whose sizes vary by up to a half. */
  void publish(int partition, int count) {
    publish(
        partition,
        Stream.generate(() -> new Job(random.nextDouble(.5, 1.5))).limit(count).toList());
  }

  void run(long millis) {
    long end = now + millis;
    while (!events.isEmpty() && events.peek().at <= end) {
      Event next = events.remove();
      advance(next.at);
      next.action.run();
    }
    advance(end);
  }

  private void advance(long to) {
    if (to > now) {
      advancing(to);
      now = to;
    }
  }

  /** A client that passes its messages to its handlers in the order of their arrival. */
  final class Worker {
    final int ready;
    final int handlers;
    private final Deque<Message> buffered = new ArrayDeque<>();
    private final List<Message> running = new ArrayList<>();
    private final List<Message> done = new ArrayList<>();
    final List<Job> received = new ArrayList<>();
    Proximity proximity = Proximity.ELSEWHERE;
    Predicate<Job> requeues = job -> false;
    String poller; // if set, it makes one request at a time
    Connection connection;
    int millis;
    int batch = 1; // it responds once this many jobs are done, or at a flush
    int asked;
    int finished; // FINs that Herald accepted

    private Worker(int ready, int handlers, int millis) {
      this.ready = ready;
      this.handlers = handlers;
      this.millis = millis;
    }

    private void connect() {
      connection = ConsumerSimulation.this.connect(this);
      ask(ready);
    }

    void ask(int count) {
      asked = count;
      connection.ready(count);
    }

    void reconnect(int lingerMillis) {
      after(lingerMillis, connection::close);
      connect();
    }

    void deliver(Message message) {
      after(
          NETWORK_MILLIS,
          () -> {
            received.add(message.job);
            buffered.add(message);
            if (poller == null || asked == 0) {
              work();
            } else if (buffered.size() == asked) {
              endRequest(connection);
            } else if (buffered.size() == 1) {
              Connection request = connection;
              after(GATHER_MILLIS, () -> endRequest(request));
            }
          });
    }

    private void endRequest(Connection request) {
      if (request.equals(connection) && asked > 0) {
        ask(0);
        work();
      }
    }

    private void work() {
      while (running.size() < handlers && !buffered.isEmpty()) {
        Message message = buffered.remove();
        running.add(message);
        message.job.startedMillis = now;
        after(Math.round(millis * message.job.size), () -> ended(message));
      }
    }

    private void ended(Message message) {
      message.job.doneMillis = now;
      running.remove(message);
      done.add(message);
      if (done.size() >= batch) {
        flush();
      }
      work();
      if (poller != null && running.isEmpty()) {
        reconnect(100);
      }
    }

    void flush() {
      done.forEach(
          message -> respond(message, requeues.test(message.job) ? Response.REQ : Response.FIN));
      done.clear();
    }

    void touch() {
      Stream.of(buffered, running, done)
          .forEach(messages -> messages.forEach(message -> respond(message, Response.TOUCH)));
    }

    private void respond(Message message, Response response) {
      after(NETWORK_MILLIS, () -> message.respond.accept(response));
    }
  }
}
