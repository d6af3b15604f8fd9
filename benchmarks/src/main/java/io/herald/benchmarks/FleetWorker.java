package io.herald.benchmarks;

import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * A worker process that behaves as go-nsq 1.1.0 does by default. It sends its ready count once,
 * reads the next message only after a handler has taken the previous one, never touches a message,
 * and ignores error frames. A handler is a permit and a timer, so a worker needs one thread.
 */
final class FleetWorker {
  static final String CHANNEL = "c";

  private static final int ATTEMPTS_MAX = 5;
  private static final String IDENTIFY =
      """
      {"user_agent": "go-nsq/1.1.0", "feature_negotiation": true, "heartbeat_interval": 30000,
       "output_buffer_size": 16384, "output_buffer_timeout": 250, "msg_timeout": %d}""";

  /** What the handlers do. Several threads call it. */
  interface Jobs {
    /** Returns how many milliseconds the job takes, unless it kills the worker. */
    int start(int job, FleetWorker worker);

    void done(int job);

    /** The worker finishes the job without running it. */
    void abandoned(int job);

    void disconnected(IOException cause);
  }

  private final FleetCase spec;
  private final Jobs jobs;
  private final ScheduledExecutorService timer;
  private final NsqConnection connection;
  private final Semaphore idleHandlers;
  private final Thread reader = new Thread(this::read, "fleet-worker");
  private volatile boolean isHung;
  private volatile boolean isDead;

  FleetWorker(Target target, FleetCase spec, Jobs jobs, ScheduledExecutorService timer)
      throws IOException {
    this.spec = spec;
    this.jobs = jobs;
    this.timer = timer;
    this.idleHandlers = new Semaphore(spec.handlers());
    this.connection = NsqConnection.open(target.tcp()).readTimeout(Duration.ofMinutes(1));
  }

  void subscribe(String topic) throws IOException {
    connection.identify(IDENTIFY.formatted(spec.timeoutMillis()));
    connection.sub(topic, CHANNEL);
    connection.rdy(spec.ready());
    reader.setDaemon(true);
    reader.start();
  }

  /** From now on, the worker responds only to heartbeats. */
  void hang() {
    isHung = true;
  }

  /** The worker exits when it has finished all messages that arrive before CLOSE_WAIT. */
  void stop() throws IOException {
    connection.send(CommandBytes.cls());
  }

  void kill() {
    isDead = true;
    reader.interrupt();
    try {
      connection.close();
    } catch (IOException failure) {
      jobs.disconnected(failure);
    }
  }

  private void read() {
    try {
      while (!isDead) {
        Frame frame = connection.read();
        if (frame.isHeartbeat()) {
          connection.nop();
        } else if (frame.type() == Frame.MESSAGE && !isHung) {
          idleHandlers.acquire();
          handle(frame.delivery());
        } else if (frame.type() == Frame.RESPONSE && frame.text().equals("CLOSE_WAIT")) {
          idleHandlers.acquire(spec.handlers());
          kill();
        }
      }
    } catch (IOException failure) {
      fail(failure);
    } catch (InterruptedException killed) {
      Thread.currentThread().interrupt();
    }
  }

  private void handle(ReceivedMessage message) {
    int job = Integer.parseInt(message.text());
    if (message.attempt() > ATTEMPTS_MAX) {
      finish(message, () -> jobs.abandoned(job));
    } else {
      Runnable end = () -> finish(message, () -> jobs.done(job));
      var unused = timer.schedule(end, jobs.start(job, this), TimeUnit.MILLISECONDS);
    }
  }

  private void finish(ReceivedMessage message, Runnable record) {
    if (isDead) {
      return;
    }
    record.run();
    try {
      connection.fin(message.id());
    } catch (IOException failure) {
      fail(failure);
    }
    idleHandlers.release();
  }

  private void fail(IOException failure) {
    if (!isDead) {
      kill();
      jobs.disconnected(failure);
    }
  }
}
