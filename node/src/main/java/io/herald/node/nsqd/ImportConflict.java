package io.herald.node.nsqd;

import io.herald.common.file.FileStatus;
import io.herald.persistence.journal.DataDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** A node cannot start, because nsqd's files and its store have different histories. */
public final class ImportConflict extends IllegalStateException {
  private static final long serialVersionUID = 1L;

  private final String nsqd;
  private final String store;
  private final boolean hasTopics;

  /** Creates the failure; {@code hasTopics} says whether the store has anything to lose. */
  ImportConflict(String problem, Path nsqd, Path store, boolean hasTopics) {
    super(problem);
    this.nsqd = nsqd.toAbsolutePath().toString();
    this.store = store.toAbsolutePath().toString();
    this.hasTopics = hasTopics;
  }

  /** The operator's choices with their commands. It lists the store's files, so stop it first. */
  public List<String> choices() {
    String now =
        LocalDateTime.now(ZoneOffset.UTC).format(DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss"));
    String aside = quoted(nsqd + "/nsqd-" + now);
    String moveNsqd =
        ("  mkdir %2$s && find %1$s -maxdepth 1 \\( -name 'nsqd*.dat' -o -name '*.diskqueue.*' \\)"
                + " -exec mv {} %2$s \\;")
            .formatted(quoted(nsqd), aside);
    String deleteRecord = "rm -f " + quoted(nsqd + "/" + ImportRecord.FILE);
    if (!hasTopics) {
      return List.of(
          "If that store still exists, start Herald with its flags. Otherwise, choose one, and start Herald again.",
          "To import nsqd's files into this empty store, although their messages may have been delivered:",
          "  " + deleteRecord,
          "To start without them:",
          moveNsqd);
    }
    return List.of(
        "Herald does not merge two histories. Choose one, and start Herald again.",
        "To continue with Herald's messages, and set nsqd's aside:",
        moveNsqd,
        "To deliver the messages of both, some of them twice, run this after that start:",
        "  herald import " + aside,
        "To continue with nsqd's messages only, and set Herald's aside:",
        "  (cd %s && mkdir herald-%s && mv %s herald-%2$s) && %4$s"
            .formatted(quoted(store), now, storeFiles(), deleteRecord));
  }

  private String storeFiles() {
    List<String> names = new ArrayList<>();
    for (String name : DataDirectory.NAMES) {
      try {
        if (FileStatus.exists(Path.of(store, name))) {
          names.add(name);
        }
      } catch (IOException unknown) {
        names.add(name); // mv reports the error
      }
    }
    return names.stream().sorted().collect(Collectors.joining(" "));
  }

  /** Quotes a path for a shell, if necessary. */
  public static String quoted(Object path) {
    String text = path.toString();
    return text.matches("[\\w/.:+@-]+") ? text : "'" + text.replace("'", "'\\''") + "'";
  }
}
