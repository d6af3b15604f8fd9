package io.herald.client;

import static io.herald.client.ClientSettings.*;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a {@link Consumer}'s handler for the messages in its {@link Inbox}, on its own threads or on
 * the application's executor, and settles each message according to the outcome. Thread-safe.
 */
final class HandlerRunner {
  /** Applications configure logging by the public class. */
  private static final Logger LOG = LoggerFactory.getLogger(Consumer.class);

  /**
   * The application's code. Exactly one of the handlers is non-null.
   *
   * @param isStream whether the handler only passes messages on, and needs neither spans nor the
   *     executor
   */
  record Application(
      MessageHandler handler,
      BatchHandler batchHandler,
      ClientListener listener,
      boolean isStream) {}

  private final String name; // topic/channel
  private final ClientSettings settings;
  private final Inbox waiting;
  private final ClientListener listener;
  private final MessageHandler handler; // null for batch consumers
  private final BatchHandler batchHandler; // null otherwise
  private final Tracing tracing;
  private final List<Thread> threads = new ArrayList<>();
  private final Optional<Executor> executor; // if set, runs the handler
  private final ThreadLocal<Boolean> isHandling = ThreadLocal.withInitial(() -> false);
  private volatile boolean hasFailedBatch; // redelivered messages are handled one by one
  private volatile Throwable lastFailure; // its stack trace has already been logged
  private volatile boolean isClosed; // stops the handler threads

  HandlerRunner(String name, ClientSettings settings, Inbox waiting, Application application) {
    this.name = name;
    this.settings = settings;
    this.waiting = waiting;
    this.listener = application.listener();
    this.handler = application.handler();
    this.batchHandler = application.batchHandler();
    this.tracing = application.isStream() ? new Tracing() : Tracing.of(settings);
    this.executor = application.isStream() ? Optional.empty() : settings.value(EXECUTOR);
    for (int i = 0; i < (executor.isPresent() ? 1 : settings.value(HANDLER_THREADS)); i++) {
      threads.add(new Thread(this::handle, "herald-consumer-" + name + "-" + i));
    }
  }

  void start() {
    threads.forEach(Thread::start);
  }

  /** Whether the caller is the application's handler. */
  boolean isRunningHere() {
    return isHandling.get() || threads.contains(Thread.currentThread());
  }

  private void handle() {
    List<Message> taken = new ArrayList<>();
    boolean isShared =
        batchHandler == null && executor.isEmpty() && settings.value(HANDLER_THREADS) > 1;
    while (waiting.take(taken, isShared)) {
      try {
        handleAll(taken);
      } catch (RuntimeException
          | Error e) { // e.g. out of memory while logging a handler's exception
        taken.forEach(Message::requeue);
      }
    }
  }

  private void handleAll(List<Message> taken) {
    if (batchHandler == null && executor.isEmpty()) {
      taken.forEach(this::handleIfWanted);
      return;
    }
    if (batchHandler == null) {
      taken.forEach(message -> run(List.of(message), () -> handleIfWanted(message)));
      return;
    }
    taken.removeIf(message -> !isWanted(message));
    if (hasFailedBatch) { // keep one bad message from failing the batch again
      taken.stream().filter(message -> message.attempts() > 1).map(List::of).forEach(this::run);
      taken.removeIf(message -> message.attempts() > 1);
    }
    if (!taken.isEmpty()) {
      run(List.copyOf(taken));
    }
  }

  private void run(List<Message> batch) {
    run(batch, () -> handle(batch));
  }

  /** Handles messages on this thread, or on the application's executor. */
  private void run(List<Message> messages, Runnable work) {
    if (executor.isEmpty()) {
      runGuarded(messages, work);
      return;
    }
    try {
      executor.get().execute(() -> runGuarded(messages, work));
    } catch (RejectedExecutionException e) {
      LOG.warn("{}: the executor rejected the task; postponing its messages", name, e);
      messages.forEach(Message::postponeWithBackoff);
    }
  }

  private void runGuarded(List<Message> messages, Runnable work) {
    isHandling.set(true);
    try {
      if (!isClosed) {
        work.run();
      }
    } catch (RuntimeException | Error e) { // as in handle()
      messages.forEach(Message::requeue);
    } finally {
      isHandling.remove();
    }
  }

  /** Skips the message if its connection closed while earlier messages were being handled. */
  private void handleIfWanted(Message message) {
    try {
      if (isWanted(message)) {
        handle(message);
      }
    } catch (RuntimeException | Error e) { // as in handle(), but the next messages are not at fault
      message.requeue();
    }
  }

  private boolean isWanted(Message message) {
    return !isClosed
        && message.outcome() == Message.Outcome.NONE
        && !message.isConnectionLost()
        && !deadLetterIfExhausted(message);
  }

  /**
   * Dead-letters messages that used up their attempts by timing out. Attempt 2 proves no failure,
   * because a postponed message has it too.
   */
  private boolean deadLetterIfExhausted(Message message) {
    int attemptsMax = settings.value(MAX_ATTEMPTS);
    if (attemptsMax == 0 || message.attempts() <= Math.max(2, attemptsMax)) {
      return false;
    }
    deadLetter(message, "not finished in " + attemptsMax + " deliveries", true);
    return true;
  }

  /** Notifies the listener and dead-letters the message, or requeues it if the listener throws. */
  void deadLetter(Message message, String why, boolean backsOff) {
    LOG.warn(
        "{}: dead-lettering message {} after attempt {}", name, message.id(), message.attempts());
    try {
      listener.deadLettered(message);
    } catch (RuntimeException | Error e) {
      LOG.warn(
          "{}: the dead-letter listener threw an exception for message {}; requeueing it",
          name,
          message.id(),
          e);
      message.requeue();
      return;
    }
    message.deadLetter(why, backsOff);
  }

  private void handle(Message message) {
    try {
      tracing.handle(
          message,
          () -> {
            try {
              handler.handle(message);
            } catch (Exception | Error e) {
              logFailure(message, e); // log here, where the trace context is still set
              throw e;
            }
            return null;
          });
    } catch (Exception | Error e) {
      if (e != lastFailure) { // thrown by the tracing code
        logFailure(message, e);
      }
      message.failed(e); // even after finishLater(): the handler may not have handed it off
      return;
    }
    if (!message.isFinishedLater()) {
      message.finish();
    }
  }

  private void handle(List<Message> messages) {
    try {
      tracing.handle(
          messages,
          () -> {
            try {
              batchHandler.handle(messages);
            } catch (Exception | Error e) {
              String first = nameOf(messages.get(0));
              int others = messages.size() - 1;
              logFailure(others == 0 ? first : first + " and " + others + " others", e);
              throw e;
            }
            return null;
          });
    } catch (Exception | Error e) {
      if (messages.size() == 1) {
        messages.get(0).failed(e);
      } else {
        hasFailedBatch = true;
        messages.forEach(Message::postponeWithBackoff); // the bad one fails again, alone
      }
      return;
    }
    messages.stream().filter(message -> !message.isFinishedLater()).forEach(Message::finish);
  }

  void logFailure(Message message, Throwable failure) {
    logFailure(nameOf(message), failure);
  }

  private void logFailure(String subject, Throwable failure) {
    String line = name + ": the handler threw an exception for " + subject;
    if (failure == lastFailure) { // all messages of a batch can fail with the same future
      LOG.warn("{}: {}, as above", line, failure.toString());
    } else {
      LOG.warn(line, failure);
    }
    lastFailure = failure;
  }

  private static String nameOf(Message message) {
    String trace = Tracing.traceOf(message);
    String attempt = " (attempt " + message.attempts() + ")";
    return "message " + message.id() + attempt + (trace.isEmpty() ? "" : " of trace " + trace);
  }

  /** Drops the waiting messages, and interrupts the threads. */
  void close() {
    isClosed = true;
    waiting.close();
    for (Thread thread : threads) {
      if (thread != Thread.currentThread()) {
        thread.interrupt(); // the close timeout has expired for any running handler
      }
    }
  }
}
