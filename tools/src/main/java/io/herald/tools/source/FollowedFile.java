package io.herald.tools.source;

import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.Charset;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * A file that is read while it grows, by one thread. Receipts come on any thread.
 *
 * <pre>
 *   | stored ... | lines without a receipt ... | unfinished line or record |  to come
 *   0            position                      read to                     end
 * </pre>
 */
final class FollowedFile {
  /** Prefix of the key of a file without an inode; older versions wrote the other two words. */
  private static final String FORMER = "former-";

  private static final Pattern WITHOUT_INODE = Pattern.compile("(former|truncated|replaced)-.*");

  /** What all files of an input share: buffers, options and the place for rejected lines. */
  record Target(
      Window window,
      Rejects rejects,
      boolean savesPositions,
      LineOptions options,
      RecordOptions records,
      Charset encoding) {}

  private final Target target;
  private final String key;
  private final String id;
  private final Path log;
  private Path path;
  private Path alias; // where a pattern has found it, perhaps through a link
  private String topic;
  private FileHead head;
  private byte[] first; // what the head is of; null until it is open
  private long born;
  private Instant seen;
  private long size; // when it was seen last; of a compressed file 0
  private boolean wasSeen; // by this process
  private BasicFileAttributes examined; // null if it may be another text now
  private boolean mayHaveNews = true;
  private boolean isComplete;
  private boolean isBehind = true;
  private int misses;
  private boolean isGone;

  private InputStream in; // null while it is closed
  private FileChannel channel; // null if it is closed or compressed
  private LineEncoding encoding;
  private LineBuffer texts;
  private LineSplitter splitter;
  private final List<LineBuffer> buffers = new ArrayList<>();
  private LineJoiner joiner; // null if each line is a message
  private long readTo;
  private long lastReadNanos;

  private final ArrayDeque<Line> unstored = new ArrayDeque<>(); // guarded by itself
  private long storedTo; // guarded by unstored

  private FollowedFile(Target target, String key, String id, Path path, Path log, long offset) {
    this.target = target;
    this.key = key;
    this.id = id;
    this.path = path;
    this.log = log;
    this.head = FileHead.NONE;
    this.readTo = offset;
    this.storedTo = offset;
  }

  /**
   * A file that was never read.
   *
   * @param log the name by which a pattern knows the log that it belongs to; null if by the file's
   * @param first what it begins with
   */
  static FollowedFile create(Target target, Present found, Path log, byte[] first) {
    Path name = log == null ? found.path() : log;
    FollowedFile file =
        new FollowedFile(target, found.key(), LineIntake.randomId(), found.path(), name, 0);
    file.head = FileHead.of(first);
    return file;
  }

  /** A file that an earlier process has read, last seen at {@code path}. */
  static FollowedFile of(Target target, FilePosition position, Path path) {
    Path log = FilePosition.path(position.log() == null ? position.path() : position.log());
    FollowedFile file =
        new FollowedFile(target, position.key(), position.id(), path, log, position.offset());
    file.head = new FileHead(position.headBytes(), position.headCrc());
    file.isComplete = position.complete();
    file.born = position.born();
    file.seen = Instant.ofEpochMilli(position.seen());
    file.size = position.size();
    return file;
  }

  /** The same text in another file: a copy, or a compressed one. */
  FollowedFile continuedIn(Present copy) {
    return continuedIn(copy.key(), copy.path());
  }

  private FollowedFile continuedIn(String otherKey, Path copy) {
    FollowedFile file = new FollowedFile(target, otherKey, id, copy, log, position().offset());
    file.head = head;
    return file;
  }

  /** The former text, after the file was truncated or another file got its inode. */
  FollowedFile former() {
    FollowedFile file = continuedIn(FORMER + id, path);
    file.readTo = readTo;
    file.seen = seen;
    file.size = size;
    file.wasSeen = wasSeen;
    file.isComplete = isComplete;
    synchronized (unstored) {
      file.unstored.addAll(unstored); // their receipts still go to this one
    }
    return file;
  }

  /** Whether only the former text is meant, which has no inode any more. */
  boolean isFormer() {
    return WITHOUT_INODE.matcher(key).matches();
  }

  String key() {
    return key;
  }

  Path path() {
    return path;
  }

  /** The name of its log, without what rotation adds. */
  Path log() {
    return log;
  }

  Instant seen() {
    return seen;
  }

  /**
   * Notes that the file exists.
   *
   * @param as the name that a pattern matches; null if none does
   * @return whether it has moved
   */
  boolean seenAt(Present found, Path as, Instant now) {
    boolean hasMoved = !isAt(found.path());
    path = found.path();
    alias = as;
    examine(found);
    born = found.born() == 0 ? born : found.born();
    seen = now.truncatedTo(ChronoUnit.HOURS); // or all positions would change with each scan
    misses = 0;
    isGone = false;
    isComplete &= FileHead.isCompressed(path);
    return hasMoved;
  }

  boolean isAt(Path where) {
    return where.equals(path) || where.equals(alias);
  }

  /** Whether the file still has the text that was read. If not, closes it. */
  boolean isStill(Present found) throws IOException {
    if (isOpen() && isReplaced()) {
      stop();
    }
    BasicFileAttributes now = found.attributes();
    boolean isUnchanged =
        examined != null
            && examined.size() == now.size()
            && examined.lastModifiedTime().equals(now.lastModifiedTime());
    if (!isOpen() && !isUnchanged && !isTextOf(found)) {
      return false;
    }
    mayHaveNews |= !isUnchanged;
    isBehind |= !isUnchanged;
    examine(found);
    return true;
  }

  private void examine(Present found) {
    wasSeen = true;
    examined = found.attributes();
    size = FileHead.isCompressed(found.path()) ? 0 : found.size();
  }

  private boolean isTextOf(Present found) throws IOException {
    boolean isAsOld = born == 0 || found.born() == 0 || born == found.born();
    boolean isAsLong = FileHead.isCompressed(found.path()) || found.size() >= readTo;
    if (!isAsOld || !isAsLong) {
      return false;
    }
    byte[] text = FileHead.first(found);
    boolean isReadable = text.length > 0 || found.size() == 0;
    return !isReadable || head.isOf(text);
  }

  /** Whether the inode is the same and only the device number differs, as after a reboot. */
  boolean hasInodeOf(Present other) {
    int device = key.indexOf(',');
    return device > 0 && other.key().endsWith(key.substring(device));
  }

  boolean isRotated() {
    return RotatedName.isRotated(path.getFileName().toString());
  }

  /** Whether another text begins with the same bytes. */
  boolean isTextOf(byte[] first) {
    return !isUnknown() && head.isOf(first);
  }

  private boolean isUnknown() {
    return head.bytes() == 0;
  }

  /**
   * Whether the file was empty and has changed, so that its first lines may have been rotated away.
   */
  boolean isSuspect() {
    return isUnknown() && mayHaveNews;
  }

  /**
   * Whether unread lines may have been lost with the file, such as those written while this pipe
   * was stopped. The text of an empty file would be found as that of a new one.
   */
  boolean mayBeLost() {
    boolean wasCurrent = !wasSeen && !isRotated();
    return !isComplete
        && !isUnknown()
        && (wasCurrent || unreadBytes() > 0 || FileHead.isCompressed(path));
  }

  long unreadBytes() {
    return Math.max(0, size - readTo);
  }

  void miss() {
    isBehind |= misses == 0; // it may have grown before it was deleted
    misses++;
  }

  /** Whether the file was missing twice. Once can be a file that was renamed during the scan. */
  boolean isMissing() {
    return misses > 1;
  }

  boolean isGone() {
    return isGone;
  }

  /** Whether the file can be forgotten after its deletion, because no copy would be recognized. */
  boolean isForgettable() {
    return isFormer() || isUnknown();
  }

  /** Gives the file up, unless it comes back. */
  void gone() {
    isGone = true;
    isComplete = true;
  }

  void skip(long length) {
    isComplete = FileHead.isCompressed(path);
    readTo = isComplete ? 0 : length;
    storedTo = readTo;
  }

  /** Whether later files of the log must wait for this one, which keeps lines in order. */
  boolean isBehind() {
    return isBehind && !isComplete;
  }

  boolean isOpen() {
    return in != null;
  }

  boolean wasOpen() {
    return splitter != null;
  }

  void topic(String name) {
    topic = name;
  }

  /** Whether all lines that were read have their receipts. */
  boolean isStored() {
    synchronized (unstored) {
      forgetStored();
      return unstored.isEmpty();
    }
  }

  /**
   * Whether too many lines are stored behind one that is not. After a restart, they would all be
   * read again.
   */
  boolean isHeldUp() {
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
    mayHaveNews = FileHead.isCompressed(path) || size > readTo;
    isBehind &= mayHaveNews;
    return mayHaveNews;
  }

  /**
   * Opens the file at the position up to which it is stored.
   *
   * @throws NoSuchFileException if it was renamed since it was seen last
   */
  void open() throws IOException {
    if (FileHead.isCompressed(path)) {
      in = FileHead.open(path);
    } else {
      channel = FileChannel.open(path, StandardOpenOption.READ);
      in = Channels.newInputStream(channel);
    }
    try {
      Present opened = Present.at(path);
      if (opened == null || !opened.key().equals(key)) {
        throw new NoSuchFileException(path.toString());
      }
      goTo(position().offset());
    } catch (IOException e) {
      stop();
      isBehind = e instanceof NoSuchFileException; // else no other file waits for it
      throw e;
    }
    isBehind = true;
    mayHaveNews = false;
    lastReadNanos = System.nanoTime();
  }

  private void goTo(long from) throws IOException {
    if (channel == null) {
      in.mark(FileHead.BYTES_MAX);
      first = in.readNBytes(FileHead.BYTES_MAX);
      in.reset();
      head = FileHead.of(first);
      begin(from, first);
      in.skipNBytes(from);
      return;
    }
    channel.position(from);
    first = first(0, FileHead.BYTES_MAX);
    if (!head.isOf(first)) {
      throw new NoSuchFileException(path.toString()); // it was truncated just now
    }
    head = FileHead.of(first);
    begin(from, first);
    int end = encoding.lineFeed().length;
    if (from > 0 && !Arrays.equals(first(from - end, end), encoding.lineFeed())) {
      splitter.skipRestOfLine();
    }
  }

  private void begin(long from, byte[] first) {
    encoding = LineEncoding.of(target.encoding(), first);
    int unit = encoding.lineFeed().length;
    buffers.clear();
    texts = buffer(1, 0);
    boolean isOfContainer = ContainerLog.Line.isIn(first);
    LineBuffer raw =
        buffer(unit, isOfContainer ? ContainerLog.Line.BYTES_MAX : 0).withoutHoles(unit);
    splitter = new LineSplitter(encoding.lineFeed(), raw, from);
    joiner =
        isOfContainer
            ? new ContainerLog(() -> buffer(1, 0), target.records())
            : target.records().joiner(texts);
  }

  private LineBuffer buffer(int unit, int least) {
    LineBuffer buffer = target.options().buffer(unit, least);
    buffers.add(buffer);
    return buffer;
  }

  /** Whether the open file was truncated or overwritten. */
  boolean isReplaced() throws IOException {
    return channel != null
        && (channel.size() < splitter.at() || !head.isOf(first(0, head.bytes())));
  }

  boolean hasChanged() throws IOException {
    return channel != null && channel.size() != splitter.at();
  }

  /**
   * Reads what fits into {@code bytes}, which have room for whole characters.
   *
   * @param items receives the messages
   * @return whether there was anything, or others no longer have to wait for this file
   */
  boolean read(byte[] bytes, List<Item> items) throws IOException {
    boolean wasBehind = isBehind;
    int count = fill(bytes);
    if (count > 0) {
      if (splitter.at() == 0) {
        begin(0, Arrays.copyOf(bytes, count)); // it may have been empty
      }
      extendHead(bytes, count);
      splitter.add(bytes, count, (from, next, line) -> addLine(items, from, next, line));
      lastReadNanos = System.nanoTime();
    } else if (channel == null) {
      finish(items);
      isComplete = true;
    } else if (hasUnfinishedRecord() && isIdle(target.records().patience())) {
      joiner.end(records(items));
    }
    readTo = hasUnfinishedRecord() ? joiner.from() : splitter.lineFrom();
    isBehind = count > 0 || hasUnfinishedRecord();
    return count > 0 || (wasBehind && !isBehind);
  }

  /** Reads whole characters only, so that the end of a line is never divided. */
  private int fill(byte[] bytes) throws IOException {
    int unit = encoding.lineFeed().length;
    int count = Math.max(0, in.read(bytes));
    int more = count;
    while (count % unit != 0 && more > 0) {
      more = in.read(bytes, count, unit - count % unit);
      count += Math.max(0, more);
    }
    int rest = count % unit;
    if (rest > 0 && channel != null) {
      channel.position(channel.position() - rest);
    }
    return count - rest;
  }

  boolean isIdle(Duration limit) {
    return System.nanoTime() - lastReadNanos > limit.toNanos();
  }

  boolean hasUnfinishedLine() {
    return splitter.at() > splitter.lineFrom();
  }

  /** Whether the last record is waiting for further lines. */
  boolean hasUnfinishedRecord() {
    return joiner != null && joiner.isWaiting();
  }

  /** Takes the last line as complete, although it has no end. */
  void finish(List<Item> items) throws IOException {
    splitter.end((from, next, line) -> addLine(items, from, next, line));
    if (joiner != null) {
      joiner.end(records(items));
    }
    readTo = splitter.lineFrom();
    close();
  }

  /** Closes the file because its text was replaced. Unread lines may be in a copy. */
  void stop() throws IOException {
    examined = null;
    close();
  }

  /** Closes the file. Later files of the log need not wait for it; it can be opened again. */
  void close() throws IOException {
    isBehind = false;
    if (in != null) {
      in.close();
      in = null;
      channel = null;
      first = null;
    }
  }

  /** The number of lines longer than allowed since the last call. */
  long takeTooLong() {
    return buffers.stream().mapToLong(LineBuffer::takeTooLong).sum();
  }

  /** Completes the head from the bytes that were read, because the file may have changed since. */
  private void extendHead(byte[] bytes, int count) {
    int known = (int) Math.min(splitter.at(), FileHead.BYTES_MAX);
    int length = Math.min(known + count, FileHead.BYTES_MAX);
    if (channel != null && length > first.length && known <= first.length) {
      first = Arrays.copyOf(first, length);
      System.arraycopy(bytes, 0, first, known, length - known);
      head = FileHead.of(first);
    }
  }

  private byte[] first(long from, int length) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    while (bytes.hasRemaining() && channel.read(bytes, from + bytes.position()) > 0) {}
    return Arrays.copyOf(bytes.array(), bytes.position());
  }

  private void addLine(List<Item> items, long from, long next, byte[] line) {
    byte[] text = line == null ? null : encoding.utf8(line, from == 0);
    if (joiner != null) {
      joiner.add(from, next, text, records(items));
    } else if (text == line) {
      add(items, from, next, text);
    } else {
      texts.add(text, 0, text.length);
      add(items, from, next, texts.take());
    }
  }

  private LineSplitter.Lines records(List<Item> items) {
    return (from, next, record) -> add(items, from, next, record);
  }

  private void add(List<Item> items, long from, long next, byte[] line) {
    Line receipt = new Line(from, next, line);
    synchronized (unstored) {
      unstored.add(receipt);
    }
    if (line == null) {
      receipt.done();
      return;
    }
    String lineId = id + "-" + Long.toHexString(from);
    Map<String, String> headers = joiner == null ? Map.of() : joiner.headers();
    items.add(new Item(topic, lineId, LineIntake.now(), 1, headers, line, receipt));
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
        head.bytes(),
        head.crc(),
        isComplete && offset == readTo,
        born,
        seen == null ? 0 : seen.toEpochMilli(),
        FilePosition.text(log),
        size);
  }

  private final class Line implements Receipt {
    private final long from;
    private final long next;
    private final int length;
    private volatile byte[] line; // as it was read; null if it was refused, or has its receipt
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
      line = null; // this may have to wait for a line before it
      isStored = true;
      synchronized (unstored) {
        forgetStored();
      }
    }

    /** While the input closes, the line may wait for the next start, which reads it again. */
    @Override
    public boolean later(Duration delay) {
      if (!target.savesPositions() || !target.window().isClosed()) {
        return false;
      }
      target.window().remove(length);
      return true;
    }

    /** If the line cannot be kept, as on a full disk, the next start reads it again. */
    @Override
    public void impossible(String reason) {
      String name = "the line at byte " + from + " of " + path;
      if (target.rejects().keep(name, line, reason) || !target.rejects().areWanted()) {
        stored();
      } else {
        target.window().remove(length);
      }
    }
  }
}
