package io.herald.client;

import java.time.Duration;
import java.util.concurrent.Flow;

/**
 * Exposes a channel as a Reactive Streams publisher. Each subscriber gets a separate consumer with
 * at most {@code max_in_flight} messages, and must acknowledge each message with {@link
 * Message#finish} or {@link Message#requeue}.
 */
public final class MessagePublisher implements Flow.Publisher<Message> {
  private final Consumer.Builder consumer;

  /** Starts {@code consumer} for each subscriber. */
  public MessagePublisher(Consumer.Builder consumer) {
    this.consumer = consumer;
  }

  @Override
  public void subscribe(Flow.Subscriber<? super Message> subscriber) {
    Delivery delivery = new Delivery(subscriber);
    subscriber.onSubscribe(delivery);
    delivery.start(consumer);
  }

  /** Delivers as many messages as the subscriber requests. */
  private static final class Delivery implements Flow.Subscription, MessageHandler {
    private final Flow.Subscriber<? super Message> subscriber;
    private Consumer consumer;
    private long wanted;
    private boolean isCancelled;

    Delivery(Flow.Subscriber<? super Message> subscriber) {
      this.subscriber = subscriber;
    }

    private synchronized void start(Consumer.Builder builder) {
      if (!isCancelled) {
        consumer = builder.startStream(this);
      }
    }

    @Override
    public void handle(Message message) throws InterruptedException {
      message.finishLater();
      synchronized (this) {
        while (wanted == 0 && !isCancelled) {
          wait();
        }
        if (isCancelled) {
          message.postpone(Duration.ZERO);
          return;
        }
        wanted--;
      }
      subscriber.onNext(message);
    }

    @Override
    public void request(long count) {
      if (count <= 0) {
        cancel();
        subscriber.onError(new IllegalArgumentException("requested " + count + " messages"));
        return;
      }
      synchronized (this) {
        wanted = wanted + count < 0 ? Long.MAX_VALUE : wanted + count;
        notifyAll();
      }
    }

    /**
     * Cancels the subscription. The subscriber can still acknowledge its outstanding messages
     * within {@code close_timeout}. Those that it has not received are postponed.
     */
    @Override
    public void cancel() {
      Consumer started;
      synchronized (this) {
        isCancelled = true;
        started = consumer;
        notifyAll();
      }
      if (started != null) {
        new Thread(started::close, "herald-consumer-close").start();
      }
    }
  }
}
