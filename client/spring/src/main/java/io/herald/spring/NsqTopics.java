package io.herald.spring;

import io.herald.client.BrokerRejectedException;
import io.herald.client.ClientSettings;
import io.herald.client.TopicDeclaration;
import io.herald.client.TopicDeclaration.PartlyCreatedException;
import io.herald.common.retry.Backoff;
import io.herald.spring.NsqFailureAnalyzer.InvalidPropertyException;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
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
 * Declares the application's topics and creates its listeners' channels before any listener runs or
 * anything is published. Otherwise, the second channel of a new topic would miss messages published
 * before its listener connects.
 */
@EnableConfigurationProperties(NsqTopics.Declared.class)
final class NsqTopics implements SmartInitializingSingleton, DisposableBean {
  private static final Logger LOG = LoggerFactory.getLogger(NsqTopics.class);
  private static final long TIMEOUT_SECONDS = 10;
  private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(1));

  private final Declared declared;
  private final NsqProperties properties;
  private final ClientSettings settings;
  private final NsqListeners listeners;
  private final CountDownLatch closed = new CountDownLatch(1);
  private final CompletableFuture<Void> created = new CompletableFuture<>();
  private volatile Map<String, Set<String>> known; // channels by topic; null until first declared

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
   * Topics to create at startup.
   *
   * @param topics Topics by name, in the format of "herald topic apply": partitions, ordered,
   *     settings, and channels with their settings.
   */
  @ConfigurationProperties("nsq")
  record Declared(@DefaultValue Map<String, Object> topics) {}

  /**
   * Declares the topics again, because some listeners may not have been registered when the
   * producer was created.
   */
  @Override
  public void afterSingletonsInstantiated() {
    declare();
  }

  /** Completes once each topic has its channels on some broker, or has been rejected. */
  CompletionStage<Void> created() {
    return created;
  }

  /**
   * Declares any remaining topics and channels. If no broker is available, the application still
   * starts and retries in the background.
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
      firstTry.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException wrong) {
      throw new InvalidPropertyException("nsq.topics", wrong.getCause());
    } catch (TimeoutException e) {
      LOG.warn("topics and channels have not been created yet: no lookup or broker is responding");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the caller wants to abort startup
    }
  }

  private void declareUntilDone(
      Map<String, Set<String>> channels, CompletableFuture<Void> firstTry) {
    int retries = 0;
    try {
      do {
        try {
          declare(channels);
          firstTry.complete(null);
          return;
        } catch (BrokerRejectedException | RuntimeException wrong) {
          if (!firstTry.completeExceptionally(wrong)) {
            LOG.error("cannot create topics and channels: {}", wrong.getMessage());
          }
          created.complete(null);
          return;
        } catch (IOException e) {
          if (firstTry.complete(null)) {
            LOG.warn("cannot create topics and channels yet; retrying: {}", e.getMessage());
          }
        }
      } while (!closed.await(BACKOFF.delay(retries++).toMillis(), TimeUnit.MILLISECONDS));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void declare(Map<String, Set<String>> channels) throws IOException {
    for (Map.Entry<String, Object> topic : declared.topics().entrySet()) {
      TopicDeclaration wanted = TopicDeclaration.of(topic.getKey());
      if (topic.getValue() instanceof Map<?, ?> content) { // otherwise only the name is given
        for (Map.Entry<?, ?> each : content.entrySet()) {
          wanted = wanted.with(each.getKey().toString(), asList(each.getValue()));
        }
      }
      wanted.apply(settings, properties.lookups());
    }
    PartlyCreatedException partly = null;
    for (Map.Entry<String, Set<String>> topic : channels.entrySet()) {
      TopicDeclaration wanted = TopicDeclaration.of(topic.getKey());
      for (String channel : topic.getValue()) {
        wanted = wanted.withChannel(channel);
      }
      try {
        wanted.createChannels(settings, properties.lookup(), properties.brokers());
      } catch (PartlyCreatedException e) { // this may last, so it must not stop publishing
        partly = e;
      }
    }
    if (channels.equals(known)) { // otherwise, another thread declares those of later listeners
      created.complete(null);
    }
    if (partly != null) {
      throw partly;
    }
  }

  /** Restores a list. Spring binds a list of unknown type as a map whose first key is {@code 0}. */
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
