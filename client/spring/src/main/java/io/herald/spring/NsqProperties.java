package io.herald.spring;

import static io.herald.client.ClientSettings.EXECUTOR;

import io.herald.client.ClientSettings;
import io.herald.client.ClientSettings.Setting;
import io.herald.spring.NsqFailureAnalyzer.InvalidPropertyException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Broker addresses and client settings.
 *
 * @param lookup Lookup addresses for discovering brokers: host:port or URLs of nsqlookupd or Herald
 *     nodes. Defaults to 127.0.0.1:4161 if no brokers are set.
 * @param brokers Brokers to always connect to: host:port of nsqd or Herald nodes.
 * @param settings Client settings by name, such as max-in-flight.
 * @param executor Name of a bean that runs listeners and callbacks, such as
 *     applicationTaskExecutor. By default, the client uses its own threads.
 */
@ConfigurationProperties("nsq")
public record NsqProperties(
    @DefaultValue List<String> lookup,
    @DefaultValue List<String> brokers,
    @DefaultValue Map<String, String> settings,
    @DefaultValue("") String executor) {
  private static final String LOCAL_LOOKUP = "127.0.0.1:4161";

  /** Defaults to a local lookup if no address is set. */
  public NsqProperties {
    lookup = lookup.isEmpty() && brokers.isEmpty() ? List.of(LOCAL_LOOKUP) : lookup;
  }

  String[] lookups() {
    return lookup.toArray(String[]::new);
  }

  String[] brokerAddresses() {
    return brokers.toArray(String[]::new);
  }

  ClientSettings clientSettings(BeanFactory beans) {
    ClientSettings changed = ClientSettings.DEFAULTS;
    if (!executor.isEmpty()) {
      changed = changed.with(EXECUTOR, Optional.of(beans.getBean(executor, Executor.class)));
    }
    try {
      for (Map.Entry<String, String> setting : settings.entrySet()) {
        changed = with(changed, setting.getKey(), setting.getValue());
      }
    } catch (IllegalArgumentException wrong) {
      throw new InvalidPropertyException("nsq.settings", wrong);
    }
    return changed;
  }

  /**
   * Applies one setting. Spring strips underscores, and also dashes in environment variables, so a
   * name such as maxinflight must match too.
   */
  static ClientSettings with(ClientSettings settings, String name, String value) {
    String letters = letters(name);
    return settings.with(
        ClientSettings.all().stream()
            .map(Setting::name)
            .filter(each -> letters(each).equalsIgnoreCase(letters))
            .findAny()
            .orElse(name),
        value);
  }

  private static String letters(String name) {
    return name.replaceAll("[-_]", "");
  }
}
