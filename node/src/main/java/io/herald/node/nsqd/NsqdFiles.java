package io.herald.node.nsqd;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.broker.imports.ImportService.Target;
import io.herald.common.file.FileStatus;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * The contents of nsqd's data directory, under its lock. {@code nsqd.dat} lists the topics and
 * channels with their pauses, and each of them has a {@link DiskQueue}, named {@code TOPIC} or
 * {@code TOPIC:CHANNEL}.
 */
public final class NsqdFiles implements AutoCloseable {
  private static final String METADATA = "nsqd.dat";

  /** Before 1.0, the name includes nsqd's worker ID, which depends on the host name. */
  private static final Pattern OLD_METADATA = Pattern.compile("nsqd\\.\\d+\\.dat");

  private static final Pattern QUEUE_FILE =
      Pattern.compile("(.+)\\.diskqueue\\.(?:meta|(\\d{6,18}))\\.dat(\\.bad)?");

  /** By topic, with the topic's own queue after those of its channels. */
  private static final Comparator<Target> ORDER =
      Comparator.comparing(Target::topic)
          .thenComparing(target -> target.channel().isEmpty())
          .thenComparing(NsqdFiles::nameOf);

  /**
   * A topic or channel. A topic's own queue has the messages that no channel has received yet.
   *
   * @param isListed false if the queue has files but is not in {@code nsqd.dat}. nsqd delivers such
   *     a queue's messages once a client uses its name
   */
  record Queue(Target target, boolean isPaused, boolean isListed) {}

  private final Path directory;
  private final Closeable lock;
  private final Consumer<String> warnings;
  private final Set<String> warned = new HashSet<>();
  private final String stamp;
  private final Map<Target, Queue> queues = new TreeMap<>(ORDER);
  private final Map<String, NavigableMap<Long, Path>> dataFiles = new TreeMap<>();

  private NsqdFiles(Path directory, Closeable lock, Consumer<String> warnings) throws IOException {
    this.directory = directory;
    this.lock = lock;
    this.warnings = warnings;
    List<Path> files = list(directory);
    this.stamp = stampOf(files);
    List<Path> metadata = new ArrayList<>();
    List<Path> bad = new ArrayList<>();
    for (Path file : files) {
      Matcher parts = QUEUE_FILE.matcher(file.getFileName().toString());
      if (!parts.matches()) {
        metadata.add(file);
      } else if (parts.group(3) != null) {
        bad.add(file);
      } else if (parts.group(2) != null) {
        dataFiles
            .computeIfAbsent(parts.group(1), any -> new TreeMap<>())
            .put(Long.parseLong(parts.group(2)), file);
      }
    }
    if (!metadata.isEmpty()) {
      readMetadata(current(metadata));
    }
    dataFiles.keySet().forEach(name -> add(name, false, false));
    if (!bad.isEmpty()) {
      warn(
          "not importing %d files that nsqd has set aside and would not deliver, such as %s"
              .formatted(bad.size(), bad.get(0)));
    }
  }

  /** Whether a directory, which need not exist, has any of nsqd's files. */
  public static boolean areIn(Path directory) throws IOException {
    return !list(directory).isEmpty();
  }

  /**
   * Takes nsqd's lock, and only then lists the files, because nsqd writes its memory to them as it
   * exits. Returns empty if another process has the lock.
   *
   * @param warnings receives a line, once, for all data that is missing or unreadable
   */
  public static Optional<NsqdFiles> lock(Path directory, Consumer<String> warnings)
      throws IOException {
    Optional<Closeable> lock = NsqdLock.take(directory);
    if (lock.isEmpty()) {
      return Optional.empty();
    }
    try {
      return Optional.of(new NsqdFiles(directory, lock.get(), warnings));
    } catch (IOException failure) {
      lock.get().close();
      throw failure;
    }
  }

  private static List<Path> list(Path directory) throws IOException {
    return FileStatus.listIfExists(directory).stream()
        .filter(file -> isNsqds(file.getFileName().toString()))
        .sorted()
        .toList();
  }

  private static boolean isNsqds(String name) {
    return name.equals(METADATA)
        || OLD_METADATA.matcher(name).matches()
        || QUEUE_FILE.matcher(name).matches();
  }

  /** Skips a link that leads nowhere, such as the one that nsqd 1.0 leaves under the old name. */
  private static String stampOf(List<Path> files) throws IOException {
    CRC32C checksum = new CRC32C();
    for (Path file : files) {
      FileStatus.of(file)
          .map(found -> file.getFileName() + " " + found.size() + " " + found.lastModifiedTime())
          .ifPresent(line -> checksum.update(line.getBytes(StandardCharsets.UTF_8)));
    }
    return Long.toHexString(checksum.getValue());
  }

  /** Chooses among the metadata files. An upgrade of nsqd leaves the old one behind. */
  private Path current(List<Path> metadata) throws IOException {
    if (metadata.contains(directory.resolve(METADATA))) {
      return directory.resolve(METADATA);
    } else if (metadata.size() > 1) {
      throw new IOException(
          "there are metadata files of several nsqds, such as %s and %s; copy the current one to %s"
              .formatted(metadata.get(0), metadata.get(1).getFileName(), METADATA));
    }
    return metadata.get(0);
  }

  private void readMetadata(Path file) throws IOException {
    String damaged =
        file
            + " is damaged. Repair it, or replace its content with {} to import only the topics and"
            + " channels that have messages, without their pauses";
    JsonNode metadata;
    try {
      metadata = new ObjectMapper().readTree(Files.readAllBytes(file));
    } catch (JsonProcessingException malformed) {
      throw new IOException(damaged, malformed);
    }
    if (!metadata.isObject()) {
      throw new IOException(damaged);
    }
    for (JsonNode topic : metadata.path("topics")) {
      String name = topic.path("name").asText();
      add(name, topic.path("paused").asBoolean(), true);
      for (JsonNode channel : topic.path("channels")) {
        add(name + ":" + channel.path("name").asText(), channel.path("paused").asBoolean(), true);
      }
    }
  }

  private void add(String name, boolean isPaused, boolean isListed) {
    String[] parts = name.split(":", 2);
    for (String part : parts) {
      if (!TopicName.isValid(part) || new TopicName(part).isEphemeral()) { // checks channels too
        warn("not importing nsqd's queue " + name + ": its name is ephemeral or invalid");
        return;
      }
    }
    Optional<ChannelName> channel =
        parts.length == 1 ? Optional.empty() : Optional.of(new ChannelName(parts[1]));
    Target target = new Target(new TopicName(parts[0]), channel);
    queues.putIfAbsent(target, new Queue(target, isPaused, isListed));
  }

  /** The name of a queue, as in its file names. */
  static String nameOf(Target target) {
    return target.topic() + target.channel().map(name -> ":" + name).orElse("");
  }

  public Path directory() {
    return directory;
  }

  public Path recordFile() {
    return directory.resolve(ImportRecord.FILE);
  }

  /** A checksum of the files' names, sizes and modification times. */
  String stamp() {
    return stamp;
  }

  /** The lock does not stop an nsqd on another machine, or one that is too old to take it. */
  void requireUnchanged() throws IOException {
    if (!stampOf(list(directory)).equals(stamp)) {
      throw new IOException("nsqd's files have changed during the import; stop nsqd first");
    }
  }

  /** All topics and channels, in the order of the import. */
  List<Queue> queues() {
    return List.copyOf(queues.values());
  }

  DiskQueue read(Target target, long bodyBytesMax) throws IOException {
    var files = dataFiles.getOrDefault(nameOf(target), Collections.emptyNavigableMap());
    DiskQueue reader = new DiskQueue(files, bodyBytesMax, this::warn);
    reader.start(directory.resolve(nameOf(target) + ".diskqueue.meta.dat"));
    return reader;
  }

  void warn(String warning) {
    if (warned.add(warning)) {
      warnings.accept(warning);
    }
  }

  /** Releases nsqd's lock. */
  @Override
  public void close() {
    try {
      lock.close();
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }
}
