package io.herald.tools.source;

import io.herald.common.file.FileStatus;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A growing file, read by a single thread. Receipts may arrive on any thread.
 *
 * <pre>
 *   | stored ... | lines without a receipt ... | unfinished line or record |  to come
 *   0            position                      read to                     end
 * </pre>
 */
final class FollowedFile {
  private static final Logger LOG = LoggerFactory.getLogger(FollowedFile.class);

  /** The key prefix for a file that no longer has an inode. */
  private static final String FORMER = "former-";

  /**
   * The number of recently read bytes that are retained in order to recognize a slightly shorter
   * copy.
   */
  private static final int RECENT_BYTES = 16 << 10;

  private static final byte[] EMPTY = {};

  /**
   * State shared by all files of an input: buffers, options and the destination for rejected lines.
   *
   * @param lastLineWait how long a file must be unchanged before a last line without a line ending
   *     is delivered
   */
  record Target(
      Window window,
      Rejects rejects,
      Feed feed,
      LineOptions options,
      RecordOptions records,
      Duration lastLineWait,
      boolean withHeaders) {}

  private final Target target;
  private final String key;
  private final boolean isFormer;
  private final String id;
  private final Path log;
  private Path path;
  private Path alias; // the path that a pattern matched, possibly through a link
  private String topic;
  private Map<String, String> headers = Map.of();
  private Fingerprint fingerprint = Fingerprint.NONE;
  private long gzipTrailer;
  private final Map<String, Long> joined = new TreeMap<>(); // see FilePosition
  private FollowedFile successor; // next file of the same log; null for the last
  private long born;
  private Instant seen;
  private long size; // when last seen; 0 for a compressed file
  private boolean wasSeen; // whether this process has seen the file
  private BasicFileAttributes examined; // null if the content may have been replaced
  private boolean hasChanged; // whether it changed between the last two scans
  private boolean isFresh; // it may change again without a new modification time
  private Instant changedAt;
  private boolean isQuiet; // it has been unchanged for lastLineWait
  private Instant scannedAt;
  private long supersededAt = Long.MAX_VALUE; // its length when a later file first had text
  private boolean isWaitLogged;
  private boolean isScanned; // whether a scan has run since the last read
  private boolean mayHaveNews = true;
  private boolean isComplete;
  private boolean isBehind = true;
  private int misses;
  private boolean isGone;

  private InputStream in; // null while it is closed
  private FileChannel channel; // null if it is closed or compressed
  private long openedTrailer;
  private byte[] first = EMPTY; // the first bytes of the open file
  private byte[] recent = EMPTY; // the last bytes that were read
  private long recentEnd;
  private long textEnd; // only NULs were read after this offset
  private LineEncoding encoding;
  private LineLimit limit;
  private LineReader reader;
  private ContainerLog container; // null for other files
  private long readTo;
  private long lastReadNanos;

  private final ArrayDeque<Line> unstored = new ArrayDeque<>(); // guarded by itself
  private long storedTo; // guarded by unstored

  private FollowedFile(Target target, String key, String id, Path path, Path log, long offset) {
    this.target = target;
    this.key = key;
    this.isFormer = key.startsWith(FORMER);
    this.id = id;
    this.path = path;
    this.log = log;
    this.readTo = offset;
    this.storedTo = offset;
  }

  /**
   * Starts following a file that has not been read before.
   *
   * @param log the name of the file's log, as matched by a pattern; null to use the file's own name
   */
  static FollowedFile create(Target target, ExistingFile found, Path log) throws IOException {
    Path name = log == null ? found.path() : log;
    FollowedFile file =
        new FollowedFile(target, found.key(), LineIntake.randomId(), found.path(), name, 0);
    file.fingerprint = Fingerprint.of(found);
    return file;
  }

  /** Resumes a file that an earlier process was reading, last seen at {@code path}. */
  static FollowedFile of(Target target, FilePosition position, Path path) {
    Path log = FilePosition.path(position.log());
    FollowedFile file =
        new FollowedFile(target, position.key(), position.id(), path, log, position.offset());
    file.fingerprint = position.fingerprint();
    file.gzipTrailer = position.gzipTrailer();
    file.joined.putAll(position.joined());
    file.isComplete = position.complete();
    file.born = position.born();
    file.seen = Instant.ofEpochMilli(position.seen());
    file.size = position.size();
    return file;
  }

  /** Continues reading in a plain or compressed copy of this file. */
  FollowedFile continuedIn(ExistingFile copy) {
    return continuedIn(copy.key(), copy.path());
  }

  private FollowedFile continuedIn(String otherKey, Path copy) {
    FollowedFile file = new FollowedFile(target, otherKey, id, copy, log, position().offset());
    file.fingerprint = fingerprint;
    file.joined.putAll(joined);
    return file;
  }

  /**
   * Continues reading in a copy that ends at {@code length} and lacks the last lines that were
   * read.
   */
  FollowedFile continuedIn(ExistingFile copy, long length) throws IOException {
    FollowedFile file = new FollowedFile(target, copy.key(), id, copy.path(), log, length);
    file.fingerprint = Fingerprint.of(FileText.of(copy), length);
    return file;
  }

  /**
   * Recognizes a copy that lacks the last lines that were read, because they were written between
   * the copy and the truncation.
   *
   * @return the length of the copy's content; 0 if the file is not such a copy
   */
  long lengthOfShorterCopy(FileText copy) throws IOException {
    long from = recentEnd - recent.length;
    if (recent.length == 0 || (from > 0 && !fingerprint.head().isIn(copy))) {
      return 0;
    }
    byte[] last = copy.read(from, recent.length + 1);
    boolean isCopy =
        Fingerprint.lengthWithoutNuls(last) > 0
            && last.length >= Math.min(from + last.length, Fingerprint.HEAD_BYTES)
            && from + last.length <= Math.min(readTo, recentEnd)
            && Arrays.equals(last, 0, last.length, recent, 0, last.length);
    return isCopy ? from + last.length : 0;
  }

  /**
   * Returns an entry for the file's previous content, after the file was truncated or its inode was
   * reused.
   */
  FollowedFile former() {
    FollowedFile file = continuedIn(FORMER + id, path);
    file.readTo = readTo;
    file.seen = seen;
    file.size = size;
    file.wasSeen = wasSeen;
    file.isComplete = isComplete;
    file.recent = recent;
    file.recentEnd = recentEnd;
    synchronized (unstored) {
      file.unstored.addAll(unstored); // their receipts still refer to this instance
    }
    return file;
  }

  /** Whether this represents only previous content, which no longer has an inode. */
  boolean isFormer() {
    return isFormer;
  }

  String key() {
    return key;
  }

  Path path() {
    return path;
  }

  /** The name of its log, without the rotation suffix. */
  Path log() {
    return log;
  }

  Instant seen() {
    return seen;
  }

  /**
   * Records that the file exists.
   *
   * @param as the name that a pattern matches; null if none does
   * @return whether it has moved
   */
  boolean seenAt(ExistingFile found, Path as, Instant now) {
    boolean hasMoved = !isAt(found.path());
    path = found.path();
    alias = as;
    examine(found, now);
    born = found.born() == 0 ? born : found.born();
    seen = now.truncatedTo(ChronoUnit.HOURS); // otherwise every scan would change all positions
    misses = 0;
    isGone = false;
    isComplete &= FileText.isCompressed(path);
    return hasMoved;
  }

  boolean isAt(Path where) {
    return where.equals(path) || where.equals(alias);
  }

  /** Whether the file still contains the content that was read. If not, the file is closed. */
  boolean isStill(ExistingFile found, Instant now) throws IOException {
    if (isOpen() && isReplaced()) {
      stop();
    }
    boolean isUnchanged = isUnchanged(found);
    hasChanged = !isUnchanged || isFresh;
    if (!isOpen() && hasChanged && !isTextOf(found)) {
      return false;
    }
    mayHaveNews |= !isUnchanged;
    isBehind |= !isUnchanged;
    examine(found, now);
    return true;
  }

  private boolean isUnchanged(ExistingFile found) {
    return examined != null
        && examined.size() == found.size()
        && examined.lastModifiedTime().equals(found.attributes().lastModifiedTime());
  }

  private void examine(ExistingFile found, Instant now) {
    if (!isUnchanged(found)) {
      Instant written = found.attributes().lastModifiedTime().toInstant();
      changedAt = wasSeen || written.isAfter(now) ? now : written;
    }
    boolean wasQuiet = isQuiet;
    isQuiet = Duration.between(changedAt, now).compareTo(target.lastLineWait()) >= 0;
    mayHaveNews |= isQuiet && !wasQuiet; // it may have been closed within its last line
    if (examined == null || hasChanged) {
      isFresh = ExistingFile.isFresh(found.attributes().lastModifiedTime(), now);
    }
    wasSeen = true;
    isScanned = true;
    scannedAt = now;
    examined = found.attributes();
    size = FileText.isCompressed(found.path()) ? 0 : found.size();
  }

  private boolean isTextOf(ExistingFile found) throws IOException {
    boolean isCompressed = FileText.isCompressed(found.path());
    boolean isAsOld = born == 0 || found.born() == 0 || born == found.born();
    if (!isAsOld || (!isCompressed && found.size() < readTo)) {
      return false;
    }
    if (!FileStatus.isReadable(found.path()) && found.isSameFile()) {
      return true; // the error is reported when the file is opened
    }
    long trailer = isCompressed && isComplete ? FileText.gzipTrailer(found.path()) : 0;
    if (trailer != 0 && trailer == gzipTrailer) {
      return true; // avoids decompressing all old files on every startup
    }
    FileText text = FileText.of(found);
    if (!fingerprint.isIn(text)) {
      return false;
    }
    isComplete &= gzipTrailer == 0; // a changed trailer means that data was appended
    gzipTrailer = isComplete ? trailer : 0;
    return true;
  }

  /** Whether the inode is the same and only the device number differs, as after a reboot. */
  boolean hasInodeOf(ExistingFile other) {
    int device = key.indexOf(',');
    return device > 0 && other.key().endsWith(key.substring(device));
  }

  boolean isRotated() {
    return RotatedName.isRotated(path.getFileName().toString());
  }

  Fingerprint fingerprint() {
    return fingerprint;
  }

  /**
   * Whether the file was written to since the previous scan. If so, it may have been copied,
   * truncated, and rewritten with identical known content, such as a header or nothing at all.
   */
  boolean hasChanged() {
    return hasChanged;
  }

  void precedes(FollowedFile retry) {
    successor = retry;
    isBehind |= endsBeforeNextFile();
  }

  /** Whether a later file of the log has text. */
  private boolean isSuperseded() {
    for (FollowedFile later = successor; later != null; later = later.successor) {
      if (!later.isGone && (later.size > 0 || FileText.isCompressed(later.path))) {
        return true;
      }
    }
    return false;
  }

  /**
   * Whether later files must wait for a last line without a line ending. They do not if this file
   * has grown beside them, because a program that still writes to it could block them forever.
   */
  private boolean endsBeforeNextFile() {
    return successor != null
        && (!successor.isGone || isSuperseded())
        && isOpen()
        && endsInLine()
        && recentEnd <= supersededAt;
  }

  /** Whether a last line without a line ending delays the text of a later file. */
  boolean delaysNextFile() {
    return endsBeforeNextFile() && isSuperseded();
  }

  private boolean endsInLine() {
    boolean isPreallocated = recentEnd - textEnd >= encoding.unit();
    return hasUnfinishedLine() && !isPreallocated;
  }

  /**
   * Whether unread lines, such as those written while this pipe was stopped, may have been lost
   * when the file disappeared. False for an empty file, because any content written to it would be
   * detected as a new file.
   */
  boolean mayBeLost() {
    boolean wasCurrent = !wasSeen && !isRotated();
    return !isComplete
        && !fingerprint.isEmpty()
        && (wasCurrent || unreadBytes() > 0 || FileText.isCompressed(path));
  }

  long unreadBytes() {
    return Math.max(0, size - readTo);
  }

  void miss(Instant now) {
    scannedAt = now;
    isBehind |= misses == 0; // it may have grown before it was deleted
    misses++;
  }

  /** Whether the file was missing in two scans. A single miss may be a rename during the scan. */
  boolean isMissing() {
    return misses > 1;
  }

  boolean isGone() {
    return isGone;
  }

  /**
   * Whether this entry can be dropped once the file is deleted, because a copy of it could not be
   * recognized anyway.
   */
  boolean isForgettable() {
    return isFormer() || fingerprint.isEmpty();
  }

  /** Stops following the file, unless it reappears. */
  void gone() {
    isGone = true;
    recent = EMPTY;
    isComplete = true;
  }

  /** Skips the file's current content, but not preallocated space. */
  void skip(ExistingFile found) throws IOException {
    isComplete = FileText.isCompressed(path);
    readTo = isComplete ? 0 : found.size();
    if (fingerprint.length() < readTo - Integer.BYTES && FileStatus.isReadable(path)) {
      FileText content = FileText.of(found);
      int unit = target.records().encoding(content.read(0, LineEncoding.MARK_BYTES)).unit();
      long text = content.lengthWithoutNuls(readTo);
      readTo = (text + unit - 1) / unit * unit;
    }
    storedTo = readTo;
  }

  /**
   * Whether the log's newer files must wait until this one has been read, to keep lines in order.
   */
  boolean isBehind() {
    return isBehind && !isComplete;
  }

  boolean isOpen() {
    return in != null;
  }

  boolean wasOpen() {
    return reader != null;
  }

  void topic(String name) {
    topic = name;
  }

  /** Whether all lines that were read have been acknowledged. */
  boolean isStored() {
    synchronized (unstored) {
      forgetStored();
      return unstored.isEmpty();
    }
  }

  /**
   * Whether too many lines have been stored after one that is still pending. After a restart, they
   * would all be read again.
   */
  boolean isBlocked() {
    synchronized (unstored) {
      forgetStored();
      return unstored.size() >= target.options().linesBehindMax();
    }
  }

  private void forgetStored() {
    while (!unstored.isEmpty() && unstored.peek().isStored) {
      storedTo = unstored.remove().next;
    }
  }

  /** Whether the file is closed and has unread content. */
  boolean isToBeOpened() {
    if (isOpen() || misses > 0 || isFormer() || isComplete || !mayHaveNews || !isStored()) {
      return false;
    }
    mayHaveNews = FileText.isCompressed(path) || size > readTo;
    isBehind &= mayHaveNews;
    return mayHaveNews;
  }

  /**
   * Opens the file and seeks to the end of the stored lines.
   *
   * @throws NoSuchFileException if it was renamed since it was last seen
   */
  void open() throws IOException {
    if (FileText.isCompressed(path)) {
      openedTrailer = FileText.gzipTrailer(path);
      in = FileText.open(path);
    } else {
      channel = FileChannel.open(path, StandardOpenOption.READ);
      in = Channels.newInputStream(channel);
    }
    try {
      ExistingFile opened = ExistingFile.at(path);
      if (opened == null || !opened.key().equals(key)) {
        throw new NoSuchFileException(path.toString());
      }
      goTo(lineStart(channel == null ? FileText.of(opened) : FileText.of(channel)));
    } catch (IOException e) {
      stop();
      isBehind =
          e instanceof NoSuchFileException; // after other errors, later files do not wait for it
      throw e;
    }
    if (target.withHeaders()) {
      headers = Map.of("path", (alias == null ? log : alias).toString());
    }
    isBehind = true;
    mayHaveNews = false;
    lastReadNanos = System.nanoTime();
  }

  /**
   * Where to continue. If the position is within a line that has since grown, the whole line is
   * read, because its rest alone would look like a separate line.
   */
  private long lineStart(FileText text) throws IOException {
    LineEncoding found = target.records().encoding(text.read(0, LineEncoding.MARK_BYTES));
    int unit = found.unit();
    return readTo >= unit && found.areInLine(text.read(readTo - unit, 2 * unit))
        ? text.lineStart(readTo, found.lineFeed())
        : readTo;
  }

  private void goTo(long from) throws IOException {
    long before = Math.max(0, from - RECENT_BYTES);
    if (channel == null) {
      in.mark(Fingerprint.HEAD_BYTES);
      first = in.readNBytes(Fingerprint.HEAD_BYTES);
      in.reset();
      in.skipNBytes(before);
      recent = in.readNBytes((int) (from - before));
    } else {
      FileText text = FileText.of(channel);
      fingerprint = fingerprint.isEmpty() ? Fingerprint.of(text, channel.size()) : fingerprint;
      first = text.read(0, (int) Math.min(Fingerprint.HEAD_BYTES, fingerprint.length()));
      byte[] last = text.read(before, (int) (from - before));
      if (isReplaced()) {
        throw new NoSuchFileException(path.toString()); // the file has just been truncated
      }
      recent = last;
      channel.position(from);
    }
    recentEnd = from;
    textEnd = from;
    fingerprint = fingerprint.with(first, before, recent);
    begin(from, channel == null ? first : FileText.of(channel).read(0, Fingerprint.HEAD_BYTES));
    readTo = from;
  }

  private void begin(long from, byte[] first) {
    if (limit != null) {
      limit.close();
    }
    limit = new LineLimit(target.options().limits(), path);
    encoding = target.records().encoding(first);
    container =
        ContainerLog.Line.isIn(first) ? new ContainerLog(limit, target.records(), joined) : null;
    int unit = encoding.unit();
    LineBuffer raw =
        limit.buffer(unit, container == null ? 0 : ContainerLog.Line.BYTES_MAX).withoutHoles(unit);
    LineJoiner joiner = container == null ? target.records().joiner(limit) : container;
    reader = new LineReader(encoding, limit, raw, joiner, from);
  }

  /** Whether the open file was truncated or overwritten. */
  private boolean isReplaced() throws IOException {
    return channel != null && (channel.size() < textEnd || !fingerprint.isIn(FileText.of(channel)));
  }

  /**
   * Whether NULs that were read earlier have been overwritten with text, as happens in a
   * preallocated file.
   */
  private boolean areNulsReplaced() throws IOException {
    if (channel == null || textEnd >= recentEnd) {
      return false;
    }
    int length = (int) Math.min(recentEnd - textEnd, Integer.BYTES);
    return channel.size() < recentEnd
        || Fingerprint.lengthWithoutNuls(FileText.of(channel).read(textEnd, length)) > 0;
  }

  /**
   * Reads as much as fits in {@code bytes}, whose length must allow for whole characters.
   *
   * @param items receives the messages
   * @return whether anything was read, or later files no longer have to wait for this one
   */
  boolean read(byte[] bytes, List<Item> items) throws IOException {
    boolean wasBehind = isBehind;
    int count = fill(bytes);
    // This is checked after the read, so that no truncation is missed.
    if ((count > 0 || textEnd < recentEnd) && isReplaced()) {
      stop();
      return false; // the next scan identifies the new content, and any copy
    } else if (areNulsReplaced() || (count > 0 && isEncodingOutdated())) {
      goTo(lineStart(FileText.of(channel)));
      return true;
    } else if (count > 0) {
      if (recentEnd == 0 && count >= first.length) {
        begin(0, Arrays.copyOf(bytes, count)); // the file may have been empty when it was opened
      }
      remember(bytes, count);
      reader.add(bytes, count, new Messages(items));
      lastReadNanos = System.nanoTime();
      isScanned = false;
    } else {
      endOfFile(items);
    }
    readTo = reader.readTo();
    isBehind = count > 0 || hasUnfinishedRecord() || endsBeforeNextFile();
    return count > 0 || (wasBehind && !isBehind);
  }

  /** Whether a byte order mark has arrived since the file was opened. */
  private boolean isEncodingOutdated() throws IOException {
    if (channel == null || recentEnd >= LineEncoding.MARK_BYTES) {
      return false;
    }
    byte[] mark = FileText.of(channel).read(0, LineEncoding.MARK_BYTES);
    return !Arrays.equals(target.records().encoding(mark).lineFeed(), encoding.lineFeed());
  }

  private void endOfFile(List<Item> items) throws IOException {
    boolean mayBeSplit = container != null && join(items);
    boolean endsInLine = endsInLine();
    if (supersededAt == Long.MAX_VALUE && isSuperseded()) {
      supersededAt = recentEnd;
    }
    boolean isLeft = delaysNextFile() && !scannedAt.isBefore(changedAt.plus(ExistingFile.TICK));
    if (channel == null) {
      finish(items);
      isComplete = true;
      gzipTrailer = openedTrailer;
    } else if (isLeft && isMissing()) {
      reader.end(new Messages(items)); // it stays open, because it cannot be opened again
    } else if (endsInLine && (isQuiet || isLeft) && recentEnd <= size) {
      finish(items);
    } else if (isIdle(target.records().timeout())) {
      if (!mayBeSplit || isMissing() || (isScanned && isQuiet)) { // a scan may find the next file
        reader.endRecord(new Messages(items));
      }
      if (endsInLine && !isWaitLogged) {
        isWaitLogged = true;
        LOG.info("the last line of {} waits for its newline, or for --close-idle", path);
      }
    }
  }

  /**
   * Completes a container's split lines from the next file; returns whether any are still
   * incomplete.
   */
  private boolean join(List<Item> items) {
    LineSplitter.Lines records = reader.records(new Messages(items));
    for (String stream : container.incomplete()) {
      if (successor != null
          && !successor.isFormer()
          && (successor.isUnread() || successor.joined.containsKey(stream))) {
        try (InputStream rest = FileText.open(successor.path)) {
          ExistingFile opened = ExistingFile.at(successor.path);
          boolean isSame = opened != null && opened.key().equals(successor.key);
          long end = isSame ? container.complete(stream, recentEnd, rest, records) : 0;
          if (end > 0) {
            successor.joined.put(stream, end);
          }
        } catch (IOException reportedWhenItIsFollowed) {
          return true;
        }
      }
    }
    return !container.incomplete().isEmpty();
  }

  private boolean isUnread() {
    return readTo == 0 && recentEnd == 0;
  }

  /** Reads whole characters only, so that a line ending is never split. */
  private int fill(byte[] bytes) throws IOException {
    int count = encoding.read(in, bytes, 0);
    int rest = count % encoding.unit();
    if (rest > 0 && channel != null) {
      channel.position(channel.position() - rest);
    }
    return count - rest;
  }

  boolean isIdle(Duration limit) {
    return System.nanoTime() - lastReadNanos > limit.toNanos();
  }

  boolean hasUnfinishedLine() {
    return reader.hasUnfinishedLine();
  }

  /** Whether the last record is waiting for further lines. */
  boolean hasUnfinishedRecord() {
    return reader.hasUnfinishedRecord();
  }

  /** Treats the last line as complete even though it has no line ending. */
  void finish(List<Item> items) throws IOException {
    reader.end(new Messages(items));
    readTo = reader.readTo();
    close();
  }

  /** Rejects a last line that is still waiting, unless the next run can read it from this file. */
  void saveLastLine() throws IOException {
    if (channel == null || !endsInLine() || channel.size() > recentEnd) {
      return;
    }
    ExistingFile there = ExistingFile.at(path);
    if (there == null || !there.key().equals(key)) {
      reader.abandon(new Messages(List.of()), "the pipe stopped before the line had ended");
      readTo = reader.readTo();
      isComplete = true;
    }
  }

  /** Closes the file because its text was replaced. Unread lines may be in a copy. */
  void stop() throws IOException {
    examined = null;
    byte[] last = recent;
    close();
    recent = last;
  }

  /** Closes the file. Later files of the log need not wait for it; it can be opened again. */
  void close() throws IOException {
    isBehind = false;
    if (limit != null) {
      limit.close();
    }
    if (in != null) {
      in.close();
      in = null;
      channel = null;
      first = EMPTY;
      recent = EMPTY;
    }
  }

  /**
   * Adds the bytes that were read to the fingerprint. The file may have changed since they were
   * read.
   */
  private void remember(byte[] bytes, int count) {
    int length = (int) Math.min(recentEnd + count, Fingerprint.HEAD_BYTES);
    if (length > first.length && recentEnd <= first.length) {
      first = Arrays.copyOf(first, length);
      System.arraycopy(bytes, 0, first, (int) recentEnd, length - (int) recentEnd);
    }
    int text = Fingerprint.lengthWithoutNuls(bytes, count);
    if (text > 0) {
      textEnd = recentEnd + text;
      byte[] last = Fingerprint.last(Fingerprint.TAIL_BYTES, recent, bytes, text);
      fingerprint = fingerprint.with(first, textEnd - last.length, last);
    }
    recent = Fingerprint.last(RECENT_BYTES, recent, bytes, count);
    recentEnd += count;
  }

  private final class Messages implements LineReader.Messages {
    private final List<Item> items;

    Messages(List<Item> items) {
      this.items = items;
    }

    @Override
    public void add(long from, long next, byte[] line) {
      Line receipt = pending(from, next, line);
      if (line == null) {
        receipt.done();
        return;
      }
      // The checksum keeps line IDs unique even if a file replacement goes undetected.
      CRC32 crc = new CRC32();
      crc.update(line);
      String lineId = id + "-" + Long.toHexString(from) + "-" + Long.toHexString(crc.getValue());
      items.add(new Item(topic, lineId, LineIntake.now(), 1, "", headers(), line, receipt, false));
    }

    @Override
    public void reject(long from, long next, Rejects.Content line, String reason) {
      target.feed().countRejected();
      pending(from, next, null).save(line, reason);
    }
  }

  private Line pending(long from, long next, byte[] line) {
    Line receipt = new Line(from, next, line);
    synchronized (unstored) {
      unstored.add(receipt);
    }
    return receipt;
  }

  private Map<String, String> headers() {
    if (container == null || container.headers().isEmpty()) {
      return headers;
    }
    Map<String, String> all = new TreeMap<>(container.headers());
    all.putAll(headers);
    return all;
  }

  FilePosition position() {
    long offset;
    synchronized (unstored) {
      forgetStored();
      offset = unstored.isEmpty() ? readTo : storedTo;
    }
    return new FilePosition(
        FilePosition.text(path),
        key,
        id,
        offset,
        fingerprint.head().bytes(),
        fingerprint.head().crc(),
        isComplete && offset == readTo,
        born,
        seen == null ? 0 : seen.toEpochMilli(),
        FilePosition.text(log),
        size,
        fingerprint.tail(),
        gzipTrailer,
        Map.copyOf(joined));
  }

  private final class Line implements Receipt {
    private final long from;
    private final long next;
    private final int length;
    private volatile byte[] line; // as read; null once skipped or acknowledged
    private volatile boolean isStored;

    Line(long from, long next, byte[] line) {
      this.from = from;
      this.next = next;
      this.length = line == null ? 0 : line.length;
      this.line = line;
    }

    @Override
    public void stored() {
      done();
      target.window().remove(length);
    }

    void done() {
      line = null; // this entry may be retained until earlier lines are stored
      isStored = true;
      synchronized (unstored) {
        forgetStored();
      }
    }

    /**
     * While the input is closing, the line can be left unacknowledged, because it is reread on the
     * next run.
     */
    @Override
    public boolean postpone(Duration delay) {
      if (!target.window().isClosed()) {
        return false;
      }
      target.window().remove(length);
      return true;
    }

    @Override
    public void rejected(String reason) {
      save(out -> out.write(line), reason);
      target.window().remove(length);
    }

    /**
     * If the line cannot be saved, for example because the disk is full, the position stays before
     * it, so that the next run reads it again.
     */
    void save(Rejects.Content content, String reason) {
      String name = "the line at byte " + from + " of " + path;
      if (target.rejects().keep(name, content, reason)) {
        done();
      }
    }
  }
}
