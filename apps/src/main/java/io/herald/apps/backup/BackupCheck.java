package io.herald.apps.backup;

import io.herald.apps.api.NodeException;
import io.herald.apps.text.TextTable;
import io.herald.http.response.HeraldJson;
import io.herald.persistence.backup.BackupException;
import io.herald.persistence.backup.BackupStream;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.journal.FileErrors;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.List;

/** {@code herald verify --backup}. */
record BackupCheck(PrintStream out, PrintStream err, boolean isJson) {
  private record Report(List<String> damage, boolean isClean) {}

  /**
   * Prints the findings, and returns whether the backup is intact.
   *
   * @throws NodeException if it could not be checked
   */
  boolean run(String location, DestinationOptions destinations) throws NodeException {
    List<String> damage;
    try {
      PointCheck.Result result = check(location, destinations);
      damage = result.damage();
      (isJson ? err : out)
          .printf(
              "read %s in %s%n",
              TextTable.count(result.topics().size(), "topic"),
              BackupText.describe(result.point()));
      BackupText.omitted(result, "To check those too, run herald restore with that --archive")
          .ifPresent((isJson ? err : out)::println);
    } catch (BackupException damaged) {
      damage = List.of(damaged.getMessage());
    } catch (IOException failure) {
      throw new NodeException("cannot check the backup: " + FileErrors.describe(failure), failure);
    }
    if (isJson) {
      out.println(HeraldJson.MAPPER.valueToTree(new Report(damage, damage.isEmpty())).toString());
    } else {
      (damage.isEmpty() ? List.of("nothing is damaged") : damage).forEach(out::println);
    }
    return damage.isEmpty();
  }

  private PointCheck.Result check(String location, DestinationOptions destinations)
      throws IOException {
    if (DestinationOptions.isDestination(location)) {
      try (Destination destination = destinations.open(location)) {
        return PointCheck.of(destination, BackupText.progress("checked", err));
      }
    }
    try (FileChannel file = FileChannel.open(Path.of(location))) {
      return PointCheck.of(BackupStream.of(file), true, BackupText.progress("checked", err));
    }
  }
}
