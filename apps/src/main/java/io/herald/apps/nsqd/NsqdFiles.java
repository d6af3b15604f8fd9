package io.herald.apps.nsqd;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.common.file.FileStatus;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The contents of nsqd's data directory. {@code nsqd.dat} lists the topics and channels with their
 * pauses, and each of them has a {@link DiskQueue}, named {@code TOPIC} or {@code TOPIC:CHANNEL}.
 */
final class NsqdFiles {
  static final String METADATA = "nsqd.dat";
  private static final Pattern QUEUE_FILE =
      Pattern.compile("(.+)\\.diskqueue\\.(?:meta|(\\d{6,18}))\\.dat(\\.bad)?");

  /**
   * A topic or channel.
   *
   * @param channel empty for the topic's own queue, whose messages no channel has received yet
   * @param isListed false if the queue has files but is not in {@code nsqd.dat}. nsqd delivers such
   *     a queue's messages once a client uses its name
   */
  record Queue(TopicName topic, Optional<ChannelName> channel, boolean isPaused, boolean isListed) {
    String name() {
      return topic + channel.map(name -> ":" + name).orElse("");
    }

    @Override
    public String toString() {
      return channel.map(name -> "channel " + name + " of ").orElse("") + "topic " + topic;
    }
  }

  private final Path directory;
  private final Consumer<String> warnings;
  private final Map<String, Queue> queues = new TreeMap<>();
  private final Map<String, NavigableMap<Long, Path>> dataFiles = new TreeMap<>();

  /** Lists a directory and reads its {@code nsqd.dat}. Neither needs to exist. */
  NsqdFiles(Path directory, Consumer<String> warnings) throws IOException {
    this.directory = directory;
    this.warnings = warnings;
    List<Path> bad = new ArrayList<>();
    for (Path file : FileStatus.listIfExists(directory)) {
      Matcher parts = QUEUE_FILE.matcher(file.getFileName().toString());
      if (file.endsWith(METADATA)) {
        readMetadata(file);
      } else if (parts.matches() && parts.group(3) != null) {
        bad.add(file);
      } else if (parts.matches() && parts.group(2) != null) {
        dataFiles
            .computeIfAbsent(parts.group(1), any -> new TreeMap<>())
            .put(Long.parseLong(parts.group(2)), file);
      }
    }
    dataFiles.keySet().forEach(name -> add(name, false, false));
    if (!bad.isEmpty()) {
      warnings.accept(
          "not importing %d files that nsqd has set aside and would not deliver, such as %s"
              .formatted(bad.size(), bad.get(0)));
    }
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
        warnings.accept(
            "not importing nsqd's queue " + name + ": its name is ephemeral or invalid");
        return;
      }
    }
    Optional<ChannelName> channel =
        parts.length == 1 ? Optional.empty() : Optional.of(new ChannelName(parts[1]));
    queues.putIfAbsent(name, new Queue(new TopicName(parts[0]), channel, isPaused, isListed));
  }

  Path directory() {
    return directory;
  }

  /** All topics and channels, by name. */
  List<Queue> queues() {
    return List.copyOf(queues.values());
  }

  DiskQueue read(Queue queue, Optional<DiskQueue.Mark> last, long bodyBytesMax) throws IOException {
    var files = dataFiles.getOrDefault(queue.name(), Collections.emptyNavigableMap());
    DiskQueue reader = new DiskQueue(files, bodyBytesMax, warnings);
    try {
      reader.start(directory.resolve(queue.name() + ".diskqueue.meta.dat"), last);
    } catch (IOException failure) {
      reader.close();
      throw failure;
    }
    return reader;
  }

  /**
   * Whether an nsqd is running on the directory, which nsqd locks with flock(2). The JDK's fcntl(2)
   * locks detect that lock on macOS but not on Linux, so this runs the {@code flock} command if it
   * is available.
   */
  boolean isLocked() throws IOException, InterruptedException {
    try {
      return new ProcessBuilder("flock", "-n", "-s", directory.toAbsolutePath().toString(), "true")
              .redirectErrorStream(true)
              .redirectOutput(Redirect.DISCARD)
              .start()
              .waitFor()
          == 1;
    } catch (IOException noSuchCommand) {
      try (FileChannel channel = FileChannel.open(directory)) {
        return channel.tryLock(0, Long.MAX_VALUE, true) == null;
      }
    }
  }
}
