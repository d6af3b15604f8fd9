package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;

import io.herald.client.ClientSettings;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.file.LockedFile;
import io.herald.common.file.PrivateFiles;
import io.herald.tools.pipe.BlockingOutput;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output.Reopening;
import io.herald.tools.pipe.PartOptions;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.zip.GZIPOutputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Writes one line per message, like nsq_to_file. A message is durable once its file is fsynced;
 * each fsync covers all messages that arrived during the previous one. If a file is deleted, moved
 * or replaced, the next messages go to a new one.
 *
 * <pre>
 *   work-dir/orders.host-000001.2026-12-19_22.log.gz ──rotated──► output-dir/…
 * </pre>
 */
@Command(name = "file", description = "Write messages to files, one per line, with rotation.")
public final class FileOutput extends BlockingOutput implements Reopening {
  private static final Logger LOG = LoggerFactory.getLogger(FileOutput.class);
  private static final String REVISION = "<REV>";
  private static final int BUFFER_BYTES = 64 << 10;

  @Option(
      names = "--output-dir",
      paramLabel = "DIR",
      defaultValue = ".",
      description = "Directory for the files (default: the current directory).")
  private String outputDirectory;

  @Option(
      names = "--work-dir",
      paramLabel = "DIR",
      defaultValue = "",
      description = "Directory for incomplete files (default: --output-dir).")
  private String workDirectory;

  @Option(
      names = "--datetime-format",
      paramLabel = "FORMAT",
      defaultValue = "%Y-%m-%d_%H",
      description = "Format of <DATETIME>, as in strftime (default: %%Y-%%m-%%d_%%H).")
  private String datetimeFormat;

  @Option(
      names = "--filename-format",
      paramLabel = "FORMAT",
      defaultValue = "<TOPIC>.<HOST><REV>.<DATETIME>.log",
      description = {
        "Name of the files; may contain <TOPIC>, <HOST>, <PID>, <DATETIME> and <REV> (default:"
            + " ${DEFAULT-VALUE}).",
        "<REV> increases when a file of that name exists."
      })
  private String filenameFormat;

  @Option(
      names = "--host-identifier",
      paramLabel = "TEXT",
      defaultValue = "",
      description = "Value of <HOST>; may contain <SHORT_HOST> and <HOSTNAME>.")
  private String hostIdentifier;

  @Option(names = "--gzip", description = "Compress the files.")
  private boolean gzip;

  @Option(
      names = "--gzip-level",
      paramLabel = "N",
      defaultValue = "6",
      description = "1 = fastest, 9 = smallest (default: ${DEFAULT-VALUE}).")
  private int gzipLevel;

  @Option(names = "--skip-empty-files", description = "Create a file only when there is a message.")
  private boolean skipEmptyFiles;

  @Option(
      names = "--rotate-size",
      paramLabel = "BYTES",
      defaultValue = "0",
      description = "Start a new file when the current one exceeds this size; 0 = never (default).")
  private long rotateSize;

  @Option(
      names = "--rotate-interval",
      paramLabel = "DURATION",
      defaultValue = "0",
      description = "Start a new file after this time; 0 = never (default).")
  private Duration rotateInterval;

  @Option(
      names = "--sync-interval",
      paramLabel = "DURATION",
      defaultValue = "30s",
      description = {
        "How often to check whether an idle file must be rotated, and to complete"
            + " the current gzip member (default: ${DEFAULT-VALUE}).",
        "Messages are always written to disk immediately."
      })
  private Duration syncInterval;

  private final Map<String, TopicFile> files =
      new LinkedHashMap<>(); // confined to the output's thread
  private final List<String> expected = new ArrayList<>();

  /** Creates files for these topics even if nothing arrives, unless empty ones are skipped. */
  public void expect(Collection<String> topics) {
    expected.addAll(topics);
  }

  @Override
  public void check() {
    PartOptions.path(outputDirectory);
    PartOptions.path(workDirectory);
    require(gzipLevel >= 1 && gzipLevel <= 9, "invalid --gzip-level value, should be 1-9");
    require(!syncInterval.isZero(), "--sync-interval should be positive");
    require(
        !needsRevision() || filenameFormat.contains(REVISION),
        "missing <REV> in --filename-format when gzip, rotation, or work dir enabled");
  }

  @Override
  public void open() {
    check();
    if (workDirectory.isEmpty()) {
      workDirectory = outputDirectory;
    }
    between(() -> expected.forEach(topic -> files.put(topic, new TopicFile(topic))));
    every(syncInterval, () -> files.values().forEach(TopicFile::rotateIfDue));
  }

  private boolean needsRevision() {
    return gzip || rotateSize > 0 || !rotateInterval.isZero() || isMoved();
  }

  /** Whether files are written in one directory and then moved to another. */
  private boolean isMoved() {
    return !workDirectory.isEmpty() && !workDirectory.equals(outputDirectory);
  }

  @Override
  protected List<Failure> store(List<Item> items) {
    Map<String, List<Item>> byTopic = new LinkedHashMap<>();
    items.forEach(
        item -> byTopic.computeIfAbsent(item.topic(), any -> new ArrayList<>()).add(item));
    List<Failure> failures = new ArrayList<>();
    for (Map.Entry<String, List<Item>> each : byTopic.entrySet()) {
      try {
        files.computeIfAbsent(each.getKey(), TopicFile::new).write(each.getValue());
      } catch (IOException e) {
        each.getValue()
            .forEach(item -> failures.add(new Failure(item, e.toString(), Fault.DESTINATION)));
      }
    }
    return failures;
  }

  @Override
  public String target(Item item) {
    return item.topic();
  }

  @Override
  public void reopen() {
    between(() -> files.values().forEach(TopicFile::closeOrWarn));
  }

  @Override
  protected void end() throws IOException {
    IOException failure = null;
    for (TopicFile file : files.values()) {
      try {
        file.close();
      } catch (IOException e) {
        failure = e; // still complete the other files
      }
    }
    if (failure != null) {
      throw failure;
    }
  }

  @Override
  public String toString() {
    return "files in " + outputDirectory;
  }

  /** A topic's current output file, and its rotation rules. */
  private final class TopicFile {
    private final String topic;
    private final String format;
    private FileChannel channel;
    private Optional<Object> identity = Optional.empty();
    private LockedFile lock; // null unless this is the first pipe that appends to the file
    private UndoableAppends appends;
    private OutputStream out;
    private GZIPOutputStream member; // a gzip file may have several members
    private Path path;
    private String name = "";
    private int revision;
    private long openedAt;
    private long bytes; // message bytes written
    private long safeBytes; // durable length of the file
    private boolean isBlank; // nothing was compressed yet
    private long nameSecond;
    private String nameThen;

    TopicFile(String topic) {
      this.topic = topic;
      String changed = needsRevision() ? filenameFormat : filenameFormat.replace(REVISION, "");
      changed =
          changed
              .replace("<TOPIC>", PathPart.of(topic))
              .replace("<HOST>", host())
              .replace("<PID>", Long.toString(ProcessHandle.current().pid()));
      this.format = gzip && !changed.endsWith(".gz") ? changed + ".gz" : changed;
    }

    private String host() {
      String host = ClientSettings.DEFAULTS.value(ClientSettings.HOSTNAME);
      String shortHost = host.split("\\.", 2)[0];
      return hostIdentifier.isEmpty()
          ? shortHost
          : hostIdentifier.replace("<SHORT_HOST>", shortHost).replace("<HOSTNAME>", host);
    }

    /** Writes all items or none. */
    void write(List<Item> items) throws IOException {
      try {
        closeIfDisplaced();
        for (Item item : items) {
          if (needsRotation()) {
            requireInPlace();
            open();
          }
          OutputStream to = gzip ? member() : out;
          // One call, so that a kill between two flushes of the buffer leaves only whole lines.
          byte[] line = Arrays.copyOf(item.body(), item.body().length + 1);
          line[line.length - 1] = '\n';
          to.write(line);
          bytes += line.length;
        }
        sync();
        requireInPlace();
      } catch (IOException e) {
        abandon();
        throw e;
      }
    }

    private boolean isDisplaced() throws IOException {
      return channel != null && (isTruncated() || !FileStatus.identity(path).equals(identity));
    }

    private boolean isTruncated() throws IOException {
      return channel.size() < safeBytes;
    }

    private void requireInPlace() throws IOException {
      if (isDisplaced()) {
        throw new IOException(path + " was deleted or replaced during a write");
      }
    }

    private void closeIfDisplaced() throws IOException {
      if (isDisplaced()) {
        LOG.info("[{}] {} was deleted, moved, replaced or truncated; closing it", topic, path);
        close();
      }
    }

    private GZIPOutputStream member() throws IOException {
      if (member == null) {
        member = new Member(out, gzipLevel);
        isBlank = false;
      }
      return member;
    }

    private void sync() throws IOException {
      if (member != null) {
        member.flush();
      }
      out.flush();
      FileSupport.sync(channel, path);
      appends.keep();
      safeBytes = channel.size();
    }

    /** Removes the incomplete line of a failed write. */
    private void abandon() {
      member = null;
      if (channel == null) {
        return;
      }
      try {
        try {
          appends.undo();
        } finally {
          release();
        }
        if (isMoved()) {
          move();
        }
      } catch (IOException e) {
        LOG.warn("[{}] {} may end with an incomplete line: {}", topic, path, e.toString());
      }
    }

    private void release() throws IOException {
      FileChannel open = channel;
      LockedFile held = lock;
      channel = null;
      lock = null;
      try (held) {
        open.close();
      }
    }

    private String currentName() {
      ZonedDateTime now = ZonedDateTime.now(ZoneId.systemDefault());
      if (nameThen == null || now.toEpochSecond() != nameSecond) {
        nameSecond = now.toEpochSecond();
        nameThen = format.replace("<DATETIME>", Strftime.format(datetimeFormat, now));
      }
      return nameThen;
    }

    private boolean needsRotation() {
      return channel == null
          || !currentName().equals(name)
          || (!rotateInterval.isZero() && System.nanoTime() - openedAt > rotateInterval.toNanos())
          || (rotateSize > 0 && bytes > rotateSize);
    }

    private void open() throws IOException {
      close();
      String next = currentName();
      revision = next.equals(name) ? revision + 1 : 0;
      name = next;
      openedAt = System.nanoTime();
      while (!tryOpen()) {
        revision++;
      }
      LOG.info("[{}] opening {}", topic, path);
    }

    private Path in(String directory) {
      return Path.of(directory, name.replace(REVISION, "-%06d".formatted(revision)));
    }

    /** False if the file exists and must not be appended to. */
    private boolean tryOpen() throws IOException {
      path = in(workDirectory);
      PrivateFiles.createDirectories(path.toAbsolutePath().getParent());
      if (isMoved() && FileStatus.exists(in(outputDirectory))) {
        return false;
      }
      boolean isNew = gzip || !rotateInterval.isZero();
      try {
        channel =
            PrivateFiles.open(
                path,
                StandardOpenOption.WRITE,
                StandardOpenOption.APPEND,
                isNew ? StandardOpenOption.CREATE_NEW : StandardOpenOption.CREATE);
      } catch (FileAlreadyExistsException e) {
        return false;
      }
      appends = new UndoableAppends(channel);
      identity = FileStatus.identity(path);
      if (identity.isEmpty()) {
        throw new IOException(path + " was deleted while it was being opened");
      }
      lock = isNew ? null : tryLock();
      if (lock != null) {
        endLastLine();
      }
      bytes = channel.size();
      safeBytes = bytes;
      if (rotateSize > 0 && bytes > rotateSize) {
        release();
        return false;
      }
      out = new BufferedOutputStream(appends, BUFFER_BYTES);
      isBlank = gzip;
      FileSupport.syncDirectory(path.toAbsolutePath().getParent());
      return true;
    }

    /**
     * Ends a last line that has no line feed. It may be part of a message from a killed pipe, but
     * it is kept, because it looks the same as a whole line from an editor or another program.
     */
    private void endLastLine() throws IOException {
      long size = channel.size();
      ByteBuffer last = ByteBuffer.allocate(1);
      if (size > 0 && lock.channel().read(last, size - 1) == 1 && last.get(0) != '\n') {
        channel.write(ByteBuffer.wrap(new byte[] {'\n'}));
        LOG.warn("[{}] the last line of {} may be incomplete; added its newline", topic, path);
      }
    }

    /** Null if another pipe may be in the middle of a line. */
    private LockedFile tryLock() throws FileSystemException {
      try {
        return LockedFile.tryOpen(path, StandardOpenOption.READ, StandardOpenOption.WRITE)
            .orElse(null);
      } catch (FileSystemException cannotOpen) {
        throw cannotOpen;
      } catch (IOException locksUnsupported) {
        return null;
      }
    }

    /** Rotates the file if due and completes its gzip member, even if no messages arrive. */
    void rotateIfDue() {
      try {
        closeIfDisplaced();
        if (member != null) {
          endMember();
        }
        if (needsRotation() && skipEmptyFiles) {
          close();
        } else if (needsRotation()) {
          open();
        }
      } catch (IOException e) {
        abandon();
        LOG.warn("[{}] cannot rotate {}: {}", topic, path, e.toString());
      }
    }

    private void endMember() throws IOException {
      member.finish();
      member = null;
      sync();
    }

    void closeOrWarn() {
      try {
        close();
      } catch (IOException e) {
        LOG.warn("[{}] cannot close {}: {}", topic, path, e.toString());
      }
    }

    void close() throws IOException {
      if (channel == null) {
        return;
      }
      if (isTruncated()) {
        member = null; // its header is gone
      } else if (isBlank) {
        member(); // an empty file is not valid gzip
      }
      if (member != null) {
        endMember();
      }
      sync();
      release();
      if (isMoved()) {
        move();
      }
    }

    /** Moves the file to the output directory, without replacing another one. */
    private void move() throws IOException {
      if (!FileStatus.exists(path)) {
        return;
      }
      Path target = in(outputDirectory);
      while (!tryMove(target)) {
        LOG.warn("[{}] {} already exists; trying the next <REV>", topic, target);
        revision++;
        target = in(outputDirectory);
      }
      LOG.info("[{}] {} is complete", topic, target);
    }

    private boolean tryMove(Path target) throws IOException {
      PrivateFiles.createDirectories(target.toAbsolutePath().getParent());
      try {
        FileSupport.link(target, path);
      } catch (FileAlreadyExistsException e) {
        return false;
      }
      Files.delete(path);
      FileSupport.syncDirectory(target.toAbsolutePath().getParent());
      return true;
    }
  }

  /** One of several gzip streams in a file; each can be read on its own. */
  private static final class Member extends GZIPOutputStream {
    Member(OutputStream out, int level) throws IOException {
      super(out, BUFFER_BYTES, true);
      def.setLevel(level);
    }
  }
}
