package io.herald.client;

import com.fasterxml.jackson.databind.json.JsonMapper;
import io.herald.protocol.command.CommandEncoder;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.time.ZoneId;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * The desired state of a topic. Every program that uses the topic may declare it at startup;
 * anything that already matches is left unchanged. A channel only receives messages published after
 * it was created, so declare all channels before publishing.
 *
 * <pre>{@code
 * TopicDeclaration.of("orders")
 *     .with("partitions", 4)
 *     .with("retention-age", "168h")
 *     .withChannel("billing", Map.of("max-attempts", 3))
 *     .withChannel("ledger", Map.of("order-by", "key", "order-on-failure", "block"))
 *     .withChannel("shipping")
 *     .apply(ClientSettings.DEFAULTS, "127.0.0.1:4161");
 * }</pre>
 */
public final class TopicDeclaration {
  private static final JsonMapper JSON = JsonMapper.builder().build();
  private static final String CHANNELS = "channels";
  private static final String SCHEDULES = "schedules";

  private final String topic;
  private final Map<String, Object> wanted;
  private final Map<String, Object> channels;

  private TopicDeclaration(String topic, Map<String, Object> wanted, Map<String, Object> channels) {
    this.topic = topic;
    this.wanted = wanted;
    this.channels = channels;
  }

  /**
   * Declares a topic without specifying any settings.
   *
   * @throws IllegalArgumentException if the name is invalid
   */
  public static TopicDeclaration of(String topic) {
    return new TopicDeclaration(new TopicName(topic).value(), Map.of(), Map.of());
  }

  /**
   * Makes the topic ordered: every channel delivers each partition in order, one message at a time.
   * To process many keys in parallel, give a channel the setting {@code order-by} instead.
   */
  public TopicDeclaration ordered() {
    return with("ordered", true);
  }

  /**
   * Sets {@code partitions} or any setting listed by {@code herald topic config}, as in a file for
   * {@code herald topic apply}.
   */
  public TopicDeclaration with(String setting, Object value) {
    return new TopicDeclaration(topic, plus(wanted, setting, value), channels);
  }

  /** Adds a channel. */
  public TopicDeclaration withChannel(String channel) {
    return withChannel(channel, Map.of());
  }

  /**
   * Adds a channel with any of the settings listed by {@code herald channel config}.
   *
   * @throws IllegalArgumentException if the name is invalid
   */
  public TopicDeclaration withChannel(String channel, Map<String, ?> settings) {
    String name = new ChannelName(channel).value();
    return new TopicDeclaration(topic, wanted, plus(channels, name, settings));
  }

  /**
   * Adds a schedule, which publishes {@code body} at the times of a cron expression such as {@code
   * 30 2 * * *}. Independent nodes reject it, because each of them would publish it.
   */
  public TopicDeclaration withSchedule(String name, String cron, ZoneId zone, String body) {
    Map<Object, Object> all = new LinkedHashMap<>();
    if (wanted.get(SCHEDULES) instanceof Map<?, ?> earlier) {
      all.putAll(earlier);
    }
    all.put(name, Map.of("cron", cron, "zone", zone.getId(), "body", body));
    return with(SCHEDULES, all);
  }

  private static Map<String, Object> plus(Map<String, Object> all, String name, Object value) {
    Map<String, Object> more = new LinkedHashMap<>(all);
    more.put(name, value);
    return more;
  }

  /**
   * Creates any missing topic or channels, and updates settings that differ.
   *
   * @param lookups lookup addresses (host:port or URLs) of one cluster; the first one that responds
   *     is used
   * @throws BrokerRejectedException if the declaration is invalid or conflicts with the existing
   *     topic, if a changed setting would discard unfinished messages at once, or if the caller
   *     lacks the admin role
   * @throws IOException if no lookup responds, or none is a Herald node
   */
  public void apply(ClientSettings settings, String... lookups) throws IOException {
    byte[] body =
        JSON.writeValueAsBytes(channels.isEmpty() ? wanted : plus(wanted, CHANNELS, channels));
    IOException failure = new IOException("at least one lookup address is required");
    for (String lookup : lookups) {
      try {
        String query = "/topic/apply?cluster=true&topic=" + topic.replace("#", "%23");
        if (new Lookup(lookup, settings).change("topic " + topic, query, body)) {
          return;
        }
        failure =
            new IOException(
                lookup + " does not support topic declarations: it is not a Herald node");
      } catch (BrokerRejectedException rejection) {
        throw rejection;
      } catch (IOException e) {
        failure = new IOException(lookup + ": " + e.getMessage(), e);
      }
    }
    throw failure;
  }

  /**
   * Creates only the channels, the way consumers do. This does not require the admin role and also
   * works with nsqd.
   *
   * @param lookups the lookups for discovering brokers; may be empty
   * @param brokers brokers (host:port) on which to always create the channels
   */
  public void createChannels(ClientSettings settings, List<String> lookups, List<String> brokers)
      throws IOException {
    Set<String> targets = new TreeSet<>(brokers);
    Set<String> others = new TreeSet<>();
    IOException failure = null;
    for (String address : lookups) {
      try {
        Lookup lookup = new Lookup(address, settings);
        targets.addAll(lookup.brokersOf(topic));
        others.addAll(lookup.brokersToPublish().keySet());
      } catch (IOException e) { // another lookup may list the same brokers
        failure = new IOException(address + ": " + e.getMessage(), e);
      }
    }
    if (targets.isEmpty()) { // a new topic; other brokers inherit its channels
      others.stream().limit(1).forEach(targets::add);
    }
    if (targets.isEmpty()) {
      throw failure == null ? new IOException("no lookup lists a broker") : failure;
    }
    failure = null;
    boolean hasAnyResponded = false;
    for (String broker : targets) {
      try {
        createChannels(settings, broker);
        hasAnyResponded = true;
      } catch (IOException e) {
        hasAnyResponded |= e instanceof BrokerRejectedException;
        failure = new IOException(broker + ": " + e.getMessage(), e);
      }
    }
    if (failure != null) {
      throw hasAnyResponded ? new PartlyCreatedException(failure) : failure;
    }
  }

  /** A broker has responded, but it has rejected a channel, or another broker has failed. */
  public static final class PartlyCreatedException extends IOException {
    private static final long serialVersionUID = 1L;

    private PartlyCreatedException(IOException cause) {
      super(cause.getMessage(), cause);
    }
  }

  private void createChannels(ClientSettings settings, String broker) throws IOException {
    for (String channel : channels.keySet()) {
      try (Connection connection = Connection.open(broker, settings)) {
        connection.ask(CommandEncoder.line("SUB", topic, channel));
      }
    }
  }

  @Override
  public String toString() {
    return topic;
  }
}
