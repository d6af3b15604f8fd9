package io.herald.node.nsqd;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.imports.ImportBatch.Message;
import io.herald.testkit.fuzz.FuzzTarget;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A damaged queue is read to its end, and an import that resumes after a message gets exactly the
 * later ones. An input is the metadata and the data files, separated by {@code |}.
 */
class DiskQueueFuzzTest extends FuzzTarget {
  private static final int FILES_MAX = 3;

  @Override
  protected List<byte[]> samples() {
    String record = "\0\0\0\35\0\0\0\0\0\0\0\1\0\1" + "0123456789abcde%sone";
    String files = "|" + record.formatted(1) + record.formatted(2) + "|" + record.formatted(3);
    return utf8("3\n0,0\n1,33\n" + files, "2\n0,33\n1,33\n" + files);
  }

  @Override
  protected int rounds() {
    return 300;
  }

  @Override
  protected boolean check(byte[] input) throws IOException {
    String[] contents = new String(input, ISO_8859_1).split("\\|", 1 + FILES_MAX);
    NavigableMap<Long, Path> files = new TreeMap<>();
    Path meta = Files.writeString(Files.createTempFile("queue", ".dat"), contents[0], ISO_8859_1);
    try {
      for (int n = 1; n < contents.length; n++) {
        files.put(
            n - 1L,
            Files.writeString(Files.createTempFile("queue", ".dat"), contents[n], ISO_8859_1));
      }
      List<String> warnings = new ArrayList<>();
      List<Read> all = read(meta, files, Optional.empty(), warnings);
      if (!all.isEmpty()) {
        int last = input.length % all.size();
        assertThat(read(meta, files, Optional.of(all.get(last).mark()), warnings))
            .isEqualTo(all.subList(last + 1, all.size()));
      }
      return !all.isEmpty() && warnings.isEmpty();
    } finally {
      Files.delete(meta);
      for (Path file : files.values()) {
        Files.delete(file);
      }
    }
  }

  private record Read(DiskQueue.Mark mark, String body) {}

  private static List<Read> read(
      Path meta,
      NavigableMap<Long, Path> files,
      Optional<DiskQueue.Mark> after,
      List<String> warnings)
      throws IOException {
    List<Read> all = new ArrayList<>();
    try (DiskQueue queue = new DiskQueue(files, Integer.MAX_VALUE, warnings::add)) {
      queue.start(meta);
      if (after.isPresent()) {
        queue.skipThrough(after.get());
      }
      for (Message next; (next = queue.next()) != null; ) {
        all.add(new Read(queue.mark(), new String(next.body(), ISO_8859_1)));
      }
    }
    return all;
  }
}
