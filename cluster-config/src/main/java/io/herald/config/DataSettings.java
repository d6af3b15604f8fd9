package io.herald.config;

import io.herald.config.SettingsLoader.RecordReader;
import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The settings that decide how long data is kept. With a shared store, they have one value in the
 * whole cluster, whichever node leads:
 *
 * <ul>
 *   <li>A node that does not set one inherits it.
 *   <li>A value that keeps more applies as soon as one node sets it.
 *   <li>A value that keeps less applies once all members set it.
 * </ul>
 *
 * <p>Each node stores an instance and sends it with its heartbeats. Values are in configuration
 * syntax, by the setting's name. Immutable.
 *
 * @param version increases when all members have agreed on a lower value, so within one version the
 *     highest value wins; 0 until this node has learned the cluster's values
 * @param agreed the cluster's values; a missing one is the default
 * @param own the values that this node sets, and the defaults of those that it has set before
 */
public record DataSettings(long version, Map<String, String> agreed, Map<String, String> own) {
  /** The file in the data directory that has a node's instance, as JSON. */
  public static final String FILE = "cluster-settings.json";

  public static final DataSettings NONE = new DataSettings(0, Map.of(), Map.of());

  /** Each node accepts delays up to its own limit, so the leaders must expect its default too. */
  private static final List<Setting<?>> DELAYS =
      List.of(BrokerSettings.MAX_DEFER_TIMEOUT, BrokerSettings.MAX_REQ_TIMEOUT);

  private static final List<Setting<?>> ALL =
      Stream.concat(
              Stream.<Setting<?>>of(
                  StoreSettings.RETENTION_AGE,
                  StoreSettings.RETENTION_BYTES,
                  StoreSettings.LOCAL_RETENTION_AGE,
                  StoreSettings.LOCAL_RETENTION_BYTES,
                  BrokerSettings.DEDUP_WINDOW,
                  BrokerSettings.DEDUP_KEYS_MAX),
              DELAYS.stream())
          .toList();

  public DataSettings {
    agreed = new TreeMap<>(agreed);
    own = new TreeMap<>(own);
  }

  /** The state of a node that starts with these settings, and had this one before. */
  public DataSettings restarted(LoadedSettings loaded) {
    Set<String> given =
        loaded.values().stream()
            .filter(value -> value.origin().kind() != SettingOrigin.Kind.DEFAULT)
            .map(LoadedSettings.Value::key)
            .collect(Collectors.toSet());
    Map<String, String> values =
        loaded.values().stream()
            .collect(Collectors.toMap(LoadedSettings.Value::key, LoadedSettings.Value::value));
    return new DataSettings(
            version,
            agreed,
            ALL.stream()
                .filter(
                    each ->
                        given.contains(each.name())
                            || own.containsKey(each.name())
                            || DELAYS.contains(each))
                .collect(Collectors.toMap(Setting::name, each -> values.get(each.name()))))
        .among(List.of(), false);
  }

  /**
   * Merges the states of the nodes, and applies the rules.
   *
   * @param others the states of the other nodes that respond
   * @param isEveryone whether these include all other members
   */
  public DataSettings among(Collection<DataSettings> others, boolean isEveryone) {
    List<DataSettings> all = Stream.concat(Stream.of(this), others.stream()).toList();
    long newest = all.stream().mapToLong(DataSettings::version).max().orElseThrow();
    boolean isNew = isEveryone && newest == 0;
    Map<String, String> next = new TreeMap<>();
    for (Setting<?> setting : ALL) {
      String name = setting.name();
      List<String> set =
          all.stream().map(each -> each.own.get(name)).filter(Objects::nonNull).toList();
      Stream<String> known =
          all.stream()
              .filter(each -> each.version == newest)
              .map(each -> each.agreed.getOrDefault(name, setting.defaultText()));
      String highest =
          Stream.concat(known, set.stream())
              .distinct()
              .max(Comparator.comparingLong(text -> keeps(setting.read(List.of(text)))))
              .orElseThrow();
      String mine = valueOf(setting);
      boolean lowers =
          isEveryone
              && set.size() == all.size()
              && set.stream().allMatch(mine::equals)
              && !mine.equals(highest);
      isNew |= lowers;
      next.put(name, lowers ? mine : highest);
    }
    return new DataSettings(newest + (isNew ? 1 : 0), next, own);
  }

  private String valueOf(Setting<?> setting) {
    return own.getOrDefault(setting.name(), setting.defaultText());
  }

  /** The values in effect. No message expires until this node has learned the agreed ones. */
  public Map<String, String> inEffect() {
    Map<String, String> values = new TreeMap<>(agreed);
    if (version == 0) {
      Setting<Duration> age = StoreSettings.RETENTION_AGE;
      values.put(age.name(), age.write(TopicSettings.AGE_MAX));
    }
    return values;
  }

  /** Orders values by how much they keep. A size of 0 is no limit. */
  private static long keeps(Object value) {
    if (value instanceof Duration time) {
      return time.toMillis();
    }
    long number = ((Number) value).longValue();
    return number == 0 ? Long.MAX_VALUE : number;
  }

  /** The flags that give a single node the cluster's values, where those are not the defaults. */
  public List<String> flags() {
    return ALL.stream()
        .filter(
            each ->
                !agreed.getOrDefault(each.name(), each.defaultText()).equals(each.defaultText()))
        .map(each -> "--" + each.name() + "=" + agreed.get(each.name()))
        .toList();
  }

  /** A node's settings with the values of {@link #inEffect}. */
  public static Settings apply(Map<String, String> values, Settings node) {
    return RecordReader.read(
        Settings.class,
        group ->
            group.getType() == StoreSettings.class || group.getType() == BrokerSettings.class
                ? apply(values, group.getType(), componentOf(node, group))
                : componentOf(node, group));
  }

  private static Object apply(Map<String, String> values, Class<?> type, Object group) {
    return RecordReader.read(
        type,
        component ->
            SettingTable.byName(RecordReader.kebabCase(component.getName()))
                .<Object>flatMap(setting -> setting.findIn(values))
                .orElseGet(() -> componentOf(group, component)));
  }

  private static Object componentOf(Object record, RecordComponent component) {
    try {
      return component.getAccessor().invoke(record);
    } catch (ReflectiveOperationException impossible) {
      throw new LinkageError(component.toString(), impossible);
    }
  }

  /**
   * A sentence for the operator about each setting that some nodes do not have.
   *
   * @param nodes by name
   */
  public List<String> differences(Map<String, DataSettings> nodes) {
    List<String> sentences = new ArrayList<>();
    for (Setting<?> setting : ALL) {
      String value = agreed.getOrDefault(setting.name(), setting.defaultText());
      String differing =
          new TreeMap<>(nodes)
              .entrySet().stream()
                  .filter(node -> !node.getValue().valueOf(setting).equals(value))
                  .map(node -> node.getKey() + " has " + node.getValue().valueOf(setting))
                  .collect(Collectors.joining(", "));
      if (!differing.isEmpty()) {
        sentences.add(
            ("The cluster uses --%s=%s, although %s. A value that keeps less data applies once all"
                    + " nodes are running with that flag")
                .formatted(setting.name(), value, differing));
      }
    }
    return sentences;
  }
}
