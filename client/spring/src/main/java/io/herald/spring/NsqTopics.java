package io.herald.spring;

import io.herald.client.ClientSettings;
import io.herald.client.RefusedException;
import io.herald.client.TopicDeclaration;
import io.herald.spring.NsqFailureAnalyzer.WrongPropertyException;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Declares the application's topics and creates the channels of all its listeners, before any of
 * them runs and before the application publishes. Otherwise, the second channel of a new topic
 * would miss what is published before its listener is connected.
 */
@EnableConfigurationProperties(NsqTopics.Declared.class)
final class NsqTopics implements SmartInitializingSingleton, DisposableBean {
  private static final Logger LOG = LoggerFactory.getLogger(NsqTopics.class);
  private static final long PATIENCE_SECONDS = 10;
  private static final long FIRST_PAUSE_MILLIS = 50;
  private static final long LONGEST_PAUSE_MILLIS = 1_000;

  private final Declared declared;
  private final NsqProperties properties;
  private final ClientSettings settings;
  private final NsqListeners listeners;
  private final CountDownLatch closed = new CountDownLatch(1);
  private Map<String, Set<String>> known; // channels by topic; null before the first time

  NsqTopics(
      Declared declared,
      NsqProperties properties,
      ClientSettings settings,
      NsqListeners listeners) {
    this.declared = declared;
    this.properties = properties;
    this.settings = settings;
    this.listeners = listeners;
  }

  /**
   * Topics to be created before the application runs.
   *
   * @param topics Topics by name, as in a file for "herald topic apply": partitions, ordered,
   *     settings, and channels by name with their settings.
   */
  @ConfigurationProperties("nsq")
  record Declared(@DefaultValue Map<String, Object> topics) {}

  /** Not all listeners may have been known when the producer was made. */
  @Override
  public void afterSingletonsInstantiated() {
    declare();
  }

  /**
   * Declares what is not declared yet. The application starts without a broker, too, and then waits
   * for one in the background.
   */
  void declare() {
    Map<String, Set<String>> channels = listeners.channels();
    if (channels.equals(known)) {
      return;
    }
    known = channels;
    CompletableFuture<Void> firstTry = new CompletableFuture<>();
    Thread thread = new Thread(() -> declareUntilDone(channels, firstTry), "nsq-topics");
    thread.setDaemon(true);
    thread.start();
    try {
      firstTry.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException wrong) {
      throw new WrongPropertyException("nsq.topics", wrong.getCause());
    } catch (TimeoutException e) {
      LOG.warn("topics and channels are not created yet: no lookup or broker answers");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the caller wants to abort the start at once
    }
  }

  private void declareUntilDone(
      Map<String, Set<String>> channels, CompletableFuture<Void> firstTry) {
    long pauseMillis = FIRST_PAUSE_MILLIS;
    try {
      do {
        try {
          declare(channels);
          firstTry.complete(null);
          return;
        } catch (RefusedException | RuntimeException wrong) {
          if (!firstTry.completeExceptionally(wrong)) {
            LOG.error("cannot create topics and channels: {}", wrong.getMessage());
          }
          return;
        } catch (IOException e) {
          if (firstTry.complete(null)) {
            LOG.warn("cannot create topics and channels yet; retrying: {}", e.getMessage());
          }
        }
        pauseMillis = Math.min(2 * pauseMillis, LONGEST_PAUSE_MILLIS);
      } while (!closed.await(pauseMillis, TimeUnit.MILLISECONDS));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void declare(Map<String, Set<String>> channels) throws IOException {
    for (Map.Entry<String, Object> topic : declared.topics().entrySet()) {
      TopicDeclaration wanted = TopicDeclaration.of(topic.getKey());
      if (topic.getValue() instanceof Map<?, ?> content) { // else there is only its name
        for (Map.Entry<?, ?> each : content.entrySet()) {
          wanted = wanted.with(each.getKey().toString(), asList(each.getValue()));
        }
      }
      wanted.apply(settings, properties.lookups());
    }
    for (Map.Entry<String, Set<String>> topic : channels.entrySet()) {
      TopicDeclaration wanted = TopicDeclaration.of(topic.getKey());
      for (String channel : topic.getValue()) {
        wanted = wanted.withChannel(channel);
      }
      wanted.createChannels(settings, properties.lookup(), properties.brokers());
    }
  }

  /** Spring makes a map of a list whose type it does not know, with {@code 0} as the first key. */
  private static Object asList(Object value) {
    return value instanceof Map<?, ?> map
            && map.get("0") instanceof String first
            && !first.isEmpty()
        ? map.values()
        : value;
  }

  @Override
  public void destroy() {
    closed.countDown();
  }
}
