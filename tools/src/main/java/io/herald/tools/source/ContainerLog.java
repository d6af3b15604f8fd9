package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.io.InputStream;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reconstructs a container's output by removing the runtime's line prefix and rejoining split
 * lines. Stdout and stderr are interleaved in the file, so lines are joined per stream. Each
 * message has its stream and time as headers.
 */
final class ContainerLog implements LineJoiner {
  private static final int SECOND_LENGTH = "2026-12-20T12:00:00".length();

  /** How many bytes of the next file are searched for the rest of a line. */
  private static final int LOOKAHEAD_BYTES = 8 << 20;

  /** A program may write a long line slowly, and its first pieces are not a line. */
  private static final long PIECES_WAIT_SECONDS = 60;

  /** The container's stdout or stderr. */
  private static final class Stream {
    private final String name;
    private final LineBuffer pieces; // pieces of the current line
    private final RecordJoiner joiner; // null if each line is a message
    private boolean hasPieces;
    private long second; // time of the last piece
    private long from; // offset of the first piece
    private long next; // offset after the last piece
    private String time; // time of the first piece
    private String recordTime; // time of the joiner's first line
    private boolean isAfterGap; // follows an empty line

    Stream(String name, LineBuffer pieces, RecordJoiner joiner) {
      this.name = name;
      this.pieces = pieces;
      this.joiner = joiner;
    }

    /** The offset of the first pending line; {@link Long#MAX_VALUE} if there is none. */
    long waitingFrom() {
      if (joiner != null && joiner.isWaiting()) {
        return joiner.from();
      }
      return hasPieces ? from : Long.MAX_VALUE;
    }
  }

  private final LineLimit limit;
  private final RecordOptions options;
  private final LineBuffer others; // for lines not in a container format
  private final Map<String, Stream> streams = new TreeMap<>();
  private final Map<String, Long> joined;
  private Map<String, String> headers = Map.of();
  private String secondText = "?"; // common prefix of timestamps in this second
  private long second; // time of the last line

  /**
   * Creates a joiner.
   *
   * @param limit applies to the reassembled lines and records
   * @param joined see {@link FilePosition#joined}; may change until the first line
   */
  ContainerLog(LineLimit limit, RecordOptions options, Map<String, Long> joined) {
    this.joined = joined;
    this.limit = limit;
    this.options = options;
    this.others = limit.buffer();
  }

  @Override
  public void add(long from, long next, byte[] line, LineSplitter.Lines records) {
    Line part = line == null ? null : Line.of(line);
    if (part == null) {
      headers = Map.of();
      records.add(from, Math.min(next, from()), line == null ? null : cut(line));
      return;
    }
    if (from >= joined.getOrDefault(part.stream(), 0L)) {
      add(from, next, part, records);
    }
  }

  private void add(long from, long next, Line part, LineSplitter.Lines records) {
    readSecond(part.time());
    for (Stream each : streams.values()) { // flush here, because the file may never be idle
      long wait = Math.max(options.timeout().toSeconds(), each.hasPieces ? PIECES_WAIT_SECONDS : 0);
      if (second - each.second > wait) {
        end(each, records);
      }
    }
    Stream stream =
        streams.computeIfAbsent(
            part.stream(), name -> new Stream(name, limit.buffer(), options.joiner(limit)));
    if (!stream.hasPieces) {
      stream.hasPieces = true;
      stream.from = from;
      stream.time = part.time();
    }
    stream.pieces.add(part.text(), 0, part.text().length);
    stream.next = next;
    stream.second = second;
    if (part.isEnd()) {
      endLine(stream, records);
    }
  }

  /** The streams whose last line is incomplete. */
  List<String> incomplete() {
    return streams.values().stream().filter(each -> each.hasPieces).map(each -> each.name).toList();
  }

  /**
   * Completes a line that was split by rotation, if its last fragment has been written to the next
   * file.
   *
   * @param end the size of this file
   * @param nextFile the next file, which is read from the start
   * @return the offset after the last fragment in the next file; 0 if it is not there
   */
  long complete(String stream, long end, InputStream nextFile, LineSplitter.Lines records)
      throws IOException {
    List<Line> pieces = new ArrayList<>();
    long[] found = {0};
    LineBuffer buffer = new LineBuffer(LOOKAHEAD_BYTES + Line.BYTES_MAX, false);
    LineSplitter splitter = new LineSplitter(new byte[] {'\n'}, new byte[] {'\r'}, buffer, 0);
    LineSplitter.Lines collect =
        (from, next, line) -> {
          Line part = found[0] == 0 ? Line.of(line) : null;
          if (part != null && part.stream().equals(stream)) {
            pieces.add(part);
            found[0] = part.isEnd() ? next : 0;
          }
        };
    byte[] bytes = new byte[Line.BYTES_MAX];
    for (int count = 0; count >= 0 && found[0] == 0 && splitter.at() < LOOKAHEAD_BYTES; ) {
      count = nextFile.read(bytes);
      splitter.add(bytes, Math.max(0, count), collect);
    }
    if (found[0] > 0) {
      Stream waiting = streams.get(stream);
      pieces.forEach(part -> waiting.pieces.add(part.text(), 0, part.text().length));
      waiting.next = end;
      endLine(waiting, records);
    }
    return found[0];
  }

  private byte[] cut(byte[] line) {
    others.add(line, 0, line.length);
    return others.take();
  }

  /** Parses only one timestamp per second, because a busy program writes many lines. */
  private void readSecond(String time) {
    if (!time.startsWith(secondText)) {
      try {
        second = OffsetDateTime.parse(time).toEpochSecond();
        secondText = time.substring(0, Math.min(time.length(), SECOND_LENGTH));
      } catch (DateTimeParseException unknown) {
        // Treat the line as having the same time as the previous one.
      }
    }
  }

  private void endLine(Stream stream, LineSplitter.Lines records) {
    boolean isEmpty = stream.pieces.isEmpty();
    byte[] line = stream.pieces.take();
    stream.hasPieces = false;
    if (isEmpty) {
      stream.isAfterGap = true;
    } else if (stream.joiner == null) {
      hand(stream, stream.time, stream.from, stream.next, line, records);
    } else {
      stream.joiner.add(
          stream.from,
          stream.next,
          line,
          stream.isAfterGap,
          (from, to, record) ->
              hand(
                  stream,
                  record == null ? stream.time : stream.recordTime,
                  from,
                  to,
                  record,
                  records));
      stream.isAfterGap = false;
      if (stream.joiner.from() == stream.from) {
        stream.recordTime = stream.time;
      }
    }
  }

  /**
   * Emits a record. Its position is capped at the other stream's first pending line, so that this
   * line is reread after a crash.
   */
  private void hand(
      Stream stream, String time, long from, long next, byte[] record, LineSplitter.Lines records) {
    long waiting = Long.MAX_VALUE;
    for (Stream other : streams.values()) {
      waiting = other == stream ? waiting : Math.min(waiting, other.waitingFrom());
    }
    headers = Map.of("stream", stream.name, "time", time);
    records.add(from, Math.min(next, waiting), record);
  }

  @Override
  public void end(LineSplitter.Lines records) {
    streams.values().forEach(stream -> end(stream, records));
  }

  private void end(Stream stream, LineSplitter.Lines records) {
    if (stream.hasPieces) {
      endLine(stream, records);
    }
    if (stream.joiner != null) {
      stream.joiner.end(
          (from, to, record) -> hand(stream, stream.recordTime, from, to, record, records));
    }
  }

  @Override
  public boolean isWaiting() {
    return from() < Long.MAX_VALUE;
  }

  @Override
  public long from() {
    return streams.values().stream().mapToLong(Stream::waitingFrom).min().orElse(Long.MAX_VALUE);
  }

  /** The headers of the message that is being passed on. */
  Map<String, String> headers() {
    return headers;
  }

  /**
   * A line in a container runtime's log file. containerd and CRI-O write the Kubernetes format, and
   * Docker writes JSON:
   *
   * <pre>
   *   2026-12-20T12:00:00.123456789Z stdout F order 7 failed
   *   {"log":"order 7 failed\\n","stream":"stdout","time":"2026-12-20T12:00:00.123456789Z"}
   * </pre>
   *
   * <p>Both formats split long lines. Every fragment except the last is flagged P (partial) or has
   * no trailing line feed.
   *
   * @param stream stdout or stderr
   * @param time when it was written, according to the runtime
   * @param isEnd whether the program's line ends here
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Line(String stream, String time, boolean isEnd, byte[] text) {
    /** Runtimes split lines at 16 KiB, and JSON escaping can expand each byte to six. */
    static final int BYTES_MAX = 128 << 10;

    private static final Set<String> STREAMS = Set.of("stdout", "stderr");
    private static final Pattern CRI =
        Pattern.compile("(\\d\\S{19,39}) (stdout|stderr) ([FP])\\S* ");
    private static final int CRI_HEAD_MAX = 100;
    private static final String DOCKER = "{\"log\":\"";
    private static final JsonMapper JSON = JsonMapper.builder().build();

    /** Whether a file that starts with these bytes is a container log. */
    static boolean isIn(byte[] first) {
      String head = head(first);
      return head.startsWith(DOCKER) || CRI.matcher(head).lookingAt();
    }

    private static String head(byte[] line) {
      return new String(line, 0, Math.min(line.length, CRI_HEAD_MAX), ISO_8859_1);
    }

    /** Parses a line; null if it is not in a container format. */
    static Line of(byte[] line) {
      String head = head(line);
      if (head.startsWith(DOCKER)) {
        return ofDocker(line);
      }
      Matcher cri = CRI.matcher(head);
      return cri.lookingAt()
          ? new Line(
              cri.group(2),
              cri.group(1),
              cri.group(3).equals("F"),
              Arrays.copyOfRange(line, cri.end(), line.length))
          : null;
    }

    private static Line ofDocker(byte[] line) {
      try {
        JsonNode fields = JSON.readTree(line);
        String text = fields.path("log").asText();
        String stream = fields.path("stream").asText();
        boolean isEnd = text.endsWith("\n");
        int ending = text.endsWith("\r\n") ? 2 : 1; // a terminal adds the carriage return
        return STREAMS.contains(stream)
            ? new Line(
                stream,
                fields.path("time").asText(),
                isEnd,
                text.substring(0, text.length() - (isEnd ? ending : 0)).getBytes(UTF_8))
            : null;
      } catch (IOException notJson) {
        return null;
      }
    }
  }
}
