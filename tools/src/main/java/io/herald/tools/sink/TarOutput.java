package io.herald.tools.sink;

import io.herald.client.ClientSettings;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.file.PrivateFiles;
import io.herald.tools.pipe.BlockingOutput;
import io.herald.tools.pipe.Item;
import io.herald.tools.sink.TarArchive.Compression;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Writes tar archives with one entry per message, fsynced before the messages are finished. An
 * archive is named {@code ….part} until it is complete; archives left incomplete by a crash are
 * completed at the next start.
 */
@Command(name = "tar", description = "Write messages to tar archives, one file per message.")
public final class TarOutput extends BlockingOutput {
  private static final Logger LOG = LoggerFactory.getLogger(TarOutput.class);
  private static final String PART = ".part";
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(5);

  @Option(
      names = "--output-dir",
      paramLabel = "DIR",
      required = true,
      description = "Directory for the archives.")
  private Path directory;

  @Option(
      names = "--filename-format",
      paramLabel = "FORMAT",
      defaultValue = "messages.<HOST>.<DATETIME><REV>.tar",
      description = {
        "Name of the archives; may contain <HOST>, <PID>, <DATETIME> and <REV>, which increases"
            + " when a file of that name exists",
        "(default: ${DEFAULT-VALUE})."
      })
  private String filenameFormat;

  @Option(
      names = "--datetime-format",
      paramLabel = "FORMAT",
      defaultValue = "%Y-%m-%d_%H",
      description = {
        "Format of <DATETIME>, as in strftime (default: %%Y-%%m-%%d_%%H).",
        "A new archive starts whenever it changes."
      })
  private String datetimeFormat;

  @Option(
      names = "--compress",
      paramLabel = "none|gzip|zstd",
      defaultValue = "NONE",
      description = "Compression (default: none).")
  private Compression compression;

  @Option(
      names = "--rotate-size",
      paramLabel = "BYTES",
      defaultValue = "0",
      description =
          "Start a new archive when the current one exceeds this size; 0 = never (default).")
  private long rotateSize;

  @Option(
      names = "--rotate-interval",
      paramLabel = "DURATION",
      defaultValue = "0",
      description = "Start a new archive after this time; 0 = never (default).")
  private Duration rotateInterval;

  private TarArchive archive; // confined to the output's thread
  private Path path;
  private String name;
  private long openedAt;

  @Override
  public void open() throws IOException {
    PrivateFiles.createDirectories(directory);
    try (DirectoryStream<Path> left = Files.newDirectoryStream(directory, "*" + PART)) {
      for (Path each : left) {
        completeUnlessOpen(each);
      }
    }
    every(CHECK_INTERVAL, this::completeIfDue);
  }

  private void completeUnlessOpen(Path part) throws IOException {
    try {
      if (TarArchive.repair(part, compression(part))) {
        complete(part);
      }
    } catch (NoSuchFileException e) {
      LOG.debug("{} has been deleted, or completed by another pipe", part);
    }
  }

  private static Compression compression(Path part) {
    for (Compression each : List.of(Compression.GZIP, Compression.ZSTD)) {
      if (part.toString().endsWith(each.suffix() + PART)) {
        return each;
      }
    }
    return Compression.NONE;
  }

  @Override
  protected List<Failure> store(List<Item> items) throws IOException {
    if (isDue()) {
      completeArchive();
    }
    if (archive == null) {
      begin();
    }
    archive.append(items.stream().map(TarArchive.Entry::of).toList());
    if (!archive.isAt(path)) {
      throw new IOException(path + " was deleted or replaced during a write");
    }
    return List.of();
  }

  private boolean isDue() throws IOException {
    return archive != null
        && (!name.equals(currentName())
            || !archive.isAt(path)
            || (rotateSize > 0 && archive.size() > rotateSize)
            || (!rotateInterval.isZero()
                && System.nanoTime() - openedAt > rotateInterval.toNanos()));
  }

  private String currentName() {
    String host = ClientSettings.DEFAULTS.value(ClientSettings.HOSTNAME);
    String format =
        filenameFormat
            .replace("<HOST>", host)
            .replace("<PID>", Long.toString(ProcessHandle.current().pid()));
    ZonedDateTime now = ZonedDateTime.now(ZoneId.systemDefault());
    return format.replace("<DATETIME>", Strftime.format(datetimeFormat, now))
        + compression.suffix();
  }

  private void begin() throws IOException {
    PrivateFiles.createDirectories(directory); // it may have been deleted
    name = currentName();
    for (int revision = 0; archive == null; revision++) {
      Path target = directory.resolve(revised(name, revision));
      path = Path.of(target + PART);
      try {
        archive = FileStatus.exists(target) ? null : TarArchive.create(path, compression);
      } catch (FileAlreadyExistsException e) {
        LOG.debug("{} is being written by another pipe", path);
      }
    }
    openedAt = System.nanoTime();
    FileSupport.syncDirectory(directory);
    LOG.info("writing {}", path);
  }

  private static String revised(String name, int revision) {
    String number = "-%06d".formatted(revision);
    if (name.contains("<REV>")) {
      return name.replace("<REV>", number);
    }
    return revision == 0 ? name : name.replaceFirst("(\\.tar|$)", number + "$1");
  }

  private void completeIfDue() {
    try {
      if (isDue()) {
        completeArchive();
      }
    } catch (IOException e) {
      LOG.warn("cannot complete {}: {}", path, e.toString());
    }
  }

  private void completeArchive() throws IOException {
    try (TarArchive last = archive) {
      archive = null;
      if (last.isAt(path)) {
        complete(path); // while it is locked, so that no other pipe completes it
        return;
      }
    }
    LOG.warn("{} was deleted, moved or replaced; later messages go to a new archive", path);
    completeUnlessOpen(path);
  }

  private void complete(Path part) throws IOException {
    String whole = part.toString().replaceAll("\\.part$", "");
    Files.move(part, Path.of(whole));
    FileSupport.syncDirectory(directory);
    LOG.info("{} is complete", whole);
  }

  @Override
  protected void end() throws IOException {
    if (archive != null) {
      completeArchive();
    }
  }

  @Override
  public String toString() {
    return "archives in " + directory;
  }
}
