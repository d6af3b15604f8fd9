package io.herald.spring;

import static io.herald.client.ClientSettings.PUBLISH_TIMEOUT;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.herald.client.ClientSettings;
import io.herald.client.Producer;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.opentelemetry.api.OpenTelemetry;
import java.io.IOException;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToDoubleFunction;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.actuate.autoconfigure.health.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;

/**
 * The beans that this library adds to an application; the application's own beans take precedence.
 */
@AutoConfiguration
@EnableConfigurationProperties(NsqProperties.class)
@Import(NsqTopics.class)
public class NsqAutoConfiguration {
  @Bean
  static NsqListeners nsqListeners(Environment environment, ListableBeanFactory beans) {
    return new NsqListeners(environment, beans);
  }

  /**
   * The converter for Jackson 3. Spring Boot 4 uses Jackson 3, but applications may still define a
   * Jackson 2 mapper.
   */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(tools.jackson.databind.json.JsonMapper.class)
  static class Jackson3 {
    @Bean
    @ConditionalOnMissingBean
    NsqConverter nsqConverter(
        ObjectProvider<tools.jackson.databind.json.JsonMapper> json,
        ObjectProvider<ObjectMapper> older) {
      ObjectMapper old = older.getIfUnique();
      if (old != null && json.getIfUnique() == null) {
        return new Jackson2Converter(old);
      }
      tools.jackson.databind.json.JsonMapper mapper =
          json.getIfUnique(() -> tools.jackson.databind.json.JsonMapper.shared());
      return new NsqConverter() {
        @Override
        public byte[] write(Object payload) {
          return mapper.writeValueAsBytes(payload);
        }

        @Override
        public Object read(byte[] body, Type type) {
          return mapper.readValue(body, mapper.constructType(type));
        }
      };
    }
  }

  /** Uses the application's mapper, or creates one with the same modules. */
  @Bean
  @ConditionalOnMissingBean
  NsqConverter nsqJackson2Converter(ObjectProvider<ObjectMapper> json) {
    return new Jackson2Converter(
        json.getIfUnique(() -> JsonMapper.builder().findAndAddModules().build()));
  }

  private record Jackson2Converter(ObjectMapper json) implements NsqConverter {
    @Override
    public byte[] write(Object payload) throws IOException {
      return json.writeValueAsBytes(payload);
    }

    @Override
    public Object read(byte[] body, Type type) throws IOException {
      return json.readValue(body, json.constructType(type));
    }
  }

  /**
   * The tracing configuration. It is declared first, because the setting can only be used if
   * OpenTelemetry is on the class path.
   */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(OpenTelemetry.class)
  static class Tracing {
    @Bean
    @ConditionalOnMissingBean
    ClientSettings nsqClientSettings(
        NsqProperties properties, BeanFactory beans, ObjectProvider<OpenTelemetry> telemetry) {
      return properties
          .clientSettings(beans)
          .with(ClientSettings.OPEN_TELEMETRY, Optional.ofNullable(telemetry.getIfUnique()));
    }
  }

  @Bean
  @ConditionalOnMissingBean
  ClientSettings nsqPlainClientSettings(NsqProperties properties, BeanFactory beans) {
    return properties.clientSettings(beans);
  }

  @Bean
  @ConditionalOnMissingBean
  Producer nsqProducer(NsqProperties properties, ClientSettings settings, NsqTopics topics) {
    return Producer.builder()
        .lookup(properties.lookups())
        .brokers(properties.brokerAddresses())
        .settings(settings)
        .after(topics.created())
        .start();
  }

  @Bean
  @ConditionalOnMissingBean
  NsqTemplate nsqTemplate(Producer producer, NsqConverter converter) {
    return new NsqTemplate(producer, converter);
  }

  /**
   * The result of a health check. The status is UP if a broker is reachable and confirms messages
   * in time.
   */
  private record Condition(boolean isUp, Map<String, Object> details) {
    static Condition of(Producer producer, ClientSettings settings, NsqListeners listeners) {
      Producer.Stats stats = producer.stats();
      Duration longestWait = stats.longestWait();
      boolean isStuck = longestWait.multipliedBy(2).compareTo(settings.value(PUBLISH_TIMEOUT)) > 0;
      Map<String, Object> details = new LinkedHashMap<>();
      details.put("brokers", stats.connections());
      if (isStuck) {
        details.put("unconfirmed", "for " + longestWait.toSeconds() + " s");
      }
      for (NsqListeners.Listener each : listeners.all()) {
        String channel = each.topic() + "/" + each.channel();
        details.put(channel, "connections: " + each.stats().connections());
      }
      return new Condition(stats.connections() > 0 && !isStuck, details);
    }
  }

  /** The health indicator for Spring Boot 3. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass({HealthIndicator.class, ConditionalOnEnabledHealthIndicator.class})
  static class Monitoring {
    @Bean
    @ConditionalOnEnabledHealthIndicator("nsq")
    HealthIndicator nsqHealthIndicator(
        Producer producer, ClientSettings settings, NsqListeners listeners) {
      return () -> {
        Condition now = Condition.of(producer, settings, listeners);
        return (now.isUp() ? Health.up() : Health.down()).withDetails(now.details()).build();
      };
    }
  }

  /** The health indicator for Spring Boot 4, which uses different packages. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(org.springframework.boot.health.contributor.HealthIndicator.class)
  static class Monitoring4 {
    @Bean
    @org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator(
        "nsq")
    org.springframework.boot.health.contributor.HealthIndicator nsqHealthIndicator(
        Producer producer, ClientSettings settings, NsqListeners listeners) {
      return () -> {
        Condition now = Condition.of(producer, settings, listeners);
        var health =
            org.springframework.boot.health.contributor.Health.status(now.isUp() ? "UP" : "DOWN");
        return health.withDetails(now.details()).build();
      };
    }
  }

  /** Metrics for the producer, and for each listener tagged with its topic and channel. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(MeterBinder.class)
  static class Metrics {
    @Bean
    MeterBinder nsqMetrics(Producer producer, NsqListeners listeners) {
      return registry -> {
        Meters<Producer> sent = new Meters<>(registry, "nsq.producer.", producer, Tags.empty());
        sent.count("confirmed", each -> each.stats().confirmed());
        sent.count("failed", each -> each.stats().failed());
        sent.count("resent", each -> each.stats().resent());
        sent.gauge("pending.bytes", each -> each.stats().pendingBytes());
        sent.gauge("connections", each -> each.stats().connections());
        sent.gauge("longest.wait.seconds", each -> each.stats().longestWait().toMillis() / 1e3);
        for (NsqListeners.Listener listener : listeners.all()) {
          Tags tags = Tags.of("topic", listener.topic(), "channel", listener.channel());
          Meters<NsqListeners.Listener> consumed =
              new Meters<>(registry, "nsq.consumer.", listener, tags);
          consumed.count("received", each -> each.stats().received());
          consumed.count("finished", each -> each.stats().finished());
          consumed.count("requeued", each -> each.stats().requeued());
          consumed.gauge("in.flight", each -> each.stats().inFlight());
          consumed.gauge("connections", each -> each.stats().connections());
        }
      };
    }

    private record Meters<T>(MeterRegistry registry, String prefix, T source, Tags tags) {
      void count(String name, ToDoubleFunction<T> value) {
        FunctionCounter.builder(prefix + name, source, value).tags(tags).register(registry);
      }

      void gauge(String name, ToDoubleFunction<T> value) {
        Gauge.builder(prefix + name, source, value).tags(tags).register(registry);
      }
    }
  }
}
