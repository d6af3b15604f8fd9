package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.typed.ActorRef;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.common.format.DataFormat;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Compares the records that nodes exchange or store with those of each {@link DataFormat}. {@code
 * frozen-formats.txt} lists them for format 4, and each later format has a file with the lines that
 * it changes. Golden files cover the encodings themselves. {@code -Dherald.freeze=true} writes the
 * file of a format that is not released yet.
 */
class FrozenFormatsTest {
  private static final int NEWEST = DataFormat.NEWEST.number();

  private static final String HERALD = "io.herald.";

  /** What {@code BrokerSerializer} sends in place of classes that are not records. */
  private static final String SURROGATES =
      """
      broker.shard.BrokerSerializer$Client
      broker.shard.BrokerSerializer$Rejection
      """;

  /** These have a layout in {@code StreamLayouts}. */
  private static final Set<String> STREAMED =
      Set.of("partition.Appends", "connection.AllAppended", "connection.Deliver", "channel.Settle");

  /** On the Raft port, in files, and between a console and the other nodes. */
  private static final String JSON =
      """
      cluster.membership.RecoveryReport
      cluster.membership.SiteState
      console.AuditTrail$Entry
      console.MetricsSeries
      http.response.ClusterResponse
      http.response.ResponseBodies$ChannelKeys
      http.response.ResponseBodies$DeadLetterReasons
      http.response.ResponseBodies$Found
      http.response.TopicPublishers
      node.site.FormatAgreement$Saved
      persistence.backup.BackupPart$Captured
      persistence.journal.StoreCopy$Progress
      persistence.replicated.OperatorRequests$Request
      persistence.replicated.OperatorRequests$Response
      persistence.replicated.membership.DiskIdentity
      persistence.replicated.membership.NodeStatus
      persistence.replicated.replica.RemoteBackupPart$Request
      persistence.replicated.replica.RemoteReplica$Charged
      persistence.replicated.replica.RemoteReplica$Lengths
      persistence.replicated.replica.RemoteReplica$Piece
      persistence.replicated.replica.RemoteReplica$Request
      persistence.replicated.replica.RemoteReplica$Snapshot
      persistence.replicated.peer.LinkProbes$Echo
      persistence.replicated.peer.LinkProbes$Probe
      persistence.replicated.peer.StatusExchange$Poll
      persistence.replicated.peer.StatusExchange$Report
      tools.source.FilePosition
      """;

  /** Nodes compare digests of these records, and send the positions of these enum constants. */
  private static final String EXACT =
      """
      lookup.registry.RegistryPart
      persistence.backup.Frames$FrameType
      persistence.replicated.membership.ClusterMap
      persistence.replicated.ratis.transport.RaftConnections$Kind
      """;

  /** The names and numbers by which nodes find each other's actors, serializers and data. */
  private static final String CONSTANTS =
      """
      broker.shard.BrokerSerializer#IDENTIFIER
      broker.shard.MetricsBroadcaster#NAME
      broker.stats.MetricsSample#NAME_BYTES
      broker.stats.MetricsSample#NODE
      cluster.membership.Peers#NAME
      cluster.placement.LoadBalancer#NAME
      cluster.routing.RemoteWatch#NAME
      cluster.routing.ShardHost#NAME
      lookup.registry.LookupRegistry#ACCEPTING
      lookup.registry.PartSerializer#IDENTIFIER
      lookup.registry.PartitionQueries#NAME
      lookup.registry.RegistryParts#CHECKSUMS
      lookup.registry.RegistryParts#COUNT
      lookup.registry.ReplicatedPart$PartKey#PREFIX
      node.KeyCancellations#NAME
      node.TopicSettingsSync#NAME
      node.tls.GossipRelay#PROTOCOL
      persistence.RecordSerializer#IDENTIFIER
      persistence.replicated.peer.Responses#FAILED
      persistence.replicated.ratis.transport.RaftConnections#VERSION
      persistence.replicated.ratis.transport.RaftConnections#WRONG_NODE
      """;

  /** How a type's list of components or constants may change. Nothing is ever removed. */
  private enum Rule {
    /** Components are found by name. Readers ignore an unknown one, and need a default. */
    NAMED,
    /** Components are found by position, and an empty one is not written. */
    STORED,
    /** Values are found by name, and all have a default. */
    SETTINGS,
    /** Positions or digests are exchanged. */
    EXACT;

    private static final String WITH_DEFAULT = ".*:(byte|int|long|double|boolean|Optional<.*)";

    boolean allows(String frozen, String current, boolean hasNewFormat) {
      List<String> before = Pattern.compile(" ").splitAsStream(frozen).toList();
      List<String> now = Pattern.compile(" ").splitAsStream(current).toList();
      boolean isOrdered = this == STORED || this == EXACT;
      return (frozen.isEmpty()
              || (isOrdered
                  ? Collections.indexOfSubList(now, before) == 0
                  : now.containsAll(before)))
          && now.stream().allMatch(part -> before.contains(part) || mayAdd(part, hasNewFormat));
    }

    private boolean mayAdd(String part, boolean hasNewFormat) {
      return this == NAMED && part.contains(":") ? part.matches(WITH_DEFAULT) : hasNewFormat;
    }
  }

  /** The parts of each type, by its rule and name. */
  private final Map<String, String> current = new TreeMap<>();

  private final Map<String, Class<?>> described = new HashMap<>();

  /** The names that are sent or stored with a record. Older nodes reject a new one. */
  private final Map<Class<?>, String> manifests = new HashMap<>();

  @Test
  void everyChangeIsCompatibleAndHasItsFormat() throws Exception {
    describeAll();
    Map<String, String> frozen = new TreeMap<>();
    List<String> problems = new ArrayList<>();
    // Format 9 was frozen in five files, with the numbers 5 to 9.
    for (int number = DataFormat.OLDEST.number(); number <= NEWEST; number++) {
      int format = number;
      for (String line : frozenLines(format, frozen)) {
        String[] sides = line.split(" = ?", 2);
        frozen.put(sides[0], sides[1]);
      }
      frozen.forEach(
          (key, parts) -> {
            if (!current.containsKey(key)
                || !rule(key).allows(parts, current.get(key), format != NEWEST)) {
              problems.add(
                  "%n%s%n  is in format %s: %s%n  is now: %s"
                      .formatted(key, format, parts, current.getOrDefault(key, "gone")));
            }
          });
    }
    for (String key : current.keySet()) {
      boolean isIgnorable = rule(key) == Rule.NAMED && !manifests.containsKey(described.get(key));
      if (!frozen.containsKey(key) && !isIgnorable) {
        problems.add("%nis in no format: %s".formatted(line(key)));
      }
    }
    assertThat(problems).as("see \"Change a format\" in docs/development/changes.md").isEmpty();
  }

  private static Rule rule(String key) {
    return Rule.valueOf(key.substring(0, key.indexOf(' ')));
  }

  /** Never replaces the file of a released format. */
  private List<String> frozenLines(int format, Map<String, String> earlier) throws IOException {
    String suffix = format == DataFormat.OLDEST.number() ? "" : "-" + format;
    Path file = Path.of("src/test/resources/frozen-formats" + suffix + ".txt");
    if (format != NEWEST || !Files.notExists(file)) {
      return Files.readAllLines(file);
    }
    file = file.resolveSibling("unreleased-format.txt");
    if (Boolean.getBoolean("herald.freeze")) {
      Stream<String> changed =
          current.keySet().stream().filter(key -> !current.get(key).equals(earlier.get(key)));
      Files.write(file, changed.map(this::line).toList());
    }
    return Files.readAllLines(file);
  }

  @ParameterizedTest
  @CsvSource({
    "NAMED, a:int b:String, b:String c:long a:int d:Optional<X> e:boolean, true, true",
    "NAMED, '', a:int, true, true",
    "NAMED, '', a:String, false, false",
    "NAMED, a:int, a:int b:List<X>, false, false",
    "NAMED, a:int, a:int b:Long, false, false",
    "NAMED, a:int, a:long, false, false",
    "NAMED, a:int, b:int, false, false",
    "NAMED, a:int b:int, a:int, false, false",
    "NAMED, ON OFF, ON OFF AUTO, false, true",
    "STORED, a:int, a:int b:List<X>, false, true",
    "STORED, a:int b:int, a:int c:int b:int, false, false",
    "STORED, a:int b:int, b:int a:int, false, false",
    "SETTINGS, a:int, b:String a:int, false, true",
    "SETTINGS, ON OFF, ON OFF AUTO, false, true",
    "EXACT, a:int, a:int b:int, false, true",
    "EXACT, ON OFF, OFF ON, false, false"
  })
  void onlyAdditionsAreCompatibleAndMostNeedAnotherFormat(
      Rule rule, String before, String now, boolean inSameFormat, boolean inNewFormat) {
    assertThat(rule.allows(before, now, false)).isEqualTo(inSameFormat);
    assertThat(rule.allows(before, now, true)).isEqualTo(inNewFormat);
  }

  @Test
  void everyStoredTypeHasAGoldenFile() throws Exception {
    try (Stream<Path> files = Files.walk(Path.of("../persistence/src/test/resources"))) {
      assertThat(files.map(file -> file.getFileName().toString()))
          .containsAll(
              stored("BY_TYPE").stream().map(type -> type.getSimpleName() + ".hex").toList());
    }
  }

  private String line(String key) {
    return (key + " = " + current.get(key)).strip();
  }

  private void describeAll() throws Exception {
    for (var entry : ((Map<?, ?>) constant("broker.shard.Manifests#CLASSES")).entrySet()) {
      manifests.put(Class.forName((String) entry.getValue()), (String) entry.getKey());
    }
    List<Class<?>> messages = List.copyOf(manifests.keySet());
    stored("BY_TYPE").forEach(type -> manifests.put(type, type.getSimpleName()));
    for (Class<?> type : messages) {
      describe(Rule.NAMED, type);
    }
    for (Class<?> type : stored("BY_TYPE")) {
      describe(Rule.STORED, type);
    }
    for (String name : (SURROGATES + JSON).lines().toList()) {
      describe(Rule.NAMED, Class.forName(HERALD + name));
    }
    for (String name : EXACT.lines().toList()) {
      describe(Rule.EXACT, Class.forName(HERALD + name));
    }
    describe(Rule.SETTINGS, TopicSettings.class);
    describe(Rule.SETTINGS, ChannelSettings.class);
    for (String name : CONSTANTS.lines().toList()) {
      current.put(Rule.EXACT + " " + withoutPackage(name), constant(name).toString());
    }
  }

  /** Adds a type and the types in it to {@link #current}, and returns its name. */
  private String describe(Rule rule, Type type) throws Exception {
    if (type instanceof ParameterizedType generic) {
      Class<?> raw = (Class<?>) generic.getRawType();
      StringJoiner arguments = new StringJoiner(",", "<", ">").setEmptyValue("");
      for (Type argument : raw == ActorRef.class ? new Type[0] : generic.getActualTypeArguments()) {
        arguments.add(describe(rule, argument));
      }
      return describe(rule, raw) + arguments;
    }
    String name = withoutPackage(type.getTypeName());
    if (type instanceof Class<?> own
        && (own.isRecord() || own.isEnum() || manifests.containsKey(own))) {
      name = manifests.getOrDefault(own, name);
      String key = rule + " " + name;
      if (described.putIfAbsent(key, own) == null) {
        boolean hasLayout =
            rule == Rule.STORED ? stored("COMPACT").contains(own) : STREAMED.contains(name);
        current.put(key, hasLayout ? "custom" : parts(rule, own));
      }
      assertThat(described.get(key)).as("two types have the same name").isEqualTo(own);
    }
    return type == Outcome.class ? "String" : name; // BrokerSerializer sends its word
  }

  private String parts(Rule rule, Class<?> type) throws Exception {
    StringJoiner parts = new StringJoiner(" ").setEmptyValue(type.isRecord() ? "" : "custom");
    if (type.isEnum()) {
      Stream.of(type.getEnumConstants()).forEach(each -> parts.add(((Enum<?>) each).name()));
    } else if (type.isRecord()) {
      for (RecordComponent component : type.getRecordComponents()) {
        parts.add(component.getName() + ":" + describe(rule, component.getGenericType()));
      }
    }
    return parts.toString();
  }

  private static String withoutPackage(String name) {
    return name.substring(name.lastIndexOf('.') + 1);
  }

  private static List<Class<?>> stored(String table) throws Exception {
    return ((Map<?, ?>) constant("persistence.RecordSerializer#" + table))
        .keySet().stream().<Class<?>>map(type -> (Class<?>) type).toList();
  }

  private static Object constant(String name) throws Exception {
    String[] parts = name.split("#", 2);
    Field field = Class.forName(HERALD + parts[0]).getDeclaredField(parts[1]);
    field.setAccessible(true);
    return field.get(null);
  }
}
