package io.herald.testkit;

import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;

/** Data directories that the real nsqd 1.3.0 wrote; {@code write.py} next to them shows how. */
public final class NsqdFixtures {
  private static final Path ROOT = Path.of("../node/src/test/resources/nsqd-1.3.0");

  private NsqdFixtures() {}

  /** Replaces nsqd's files in a directory with those of a fixture. */
  public static void install(String fixture, Path directory) throws IOException {
    for (String name : contents(directory).keySet()) {
      Files.delete(directory.resolve(name));
    }
    for (Path file : FileStatus.list(ROOT.resolve(fixture))) {
      Files.copy(file, directory.resolve(file.getFileName().toString().replace('+', ':')));
    }
  }

  /** The modification time and bytes of each of nsqd's files. */
  public static Map<String, String> contents(Path directory) throws IOException {
    Map<String, String> all = new TreeMap<>();
    for (Path file : FileStatus.list(directory)) {
      String name = file.getFileName().toString();
      if (name.endsWith(".dat")) {
        String bytes = HexFormat.of().formatHex(Files.readAllBytes(file));
        all.put(name, Files.getLastModifiedTime(file) + " " + bytes);
      }
    }
    return all;
  }

  /** The bodies of a topic's messages from {@code first} to {@code last}, and of some others. */
  public static List<String> bodies(String topic, int first, int last, int... others) {
    List<String> all = new ArrayList<>();
    IntStream.concat(IntStream.rangeClosed(first, last), IntStream.of(others))
        .forEach(number -> all.add(topic + " " + number));
    return all;
  }
}
