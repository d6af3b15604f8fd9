package io.herald.broker.connection;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.broker.publish.AppendSender;
import io.herald.broker.request.BrokerException;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.config.Secrets;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.frame.FrameEncoder;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.TopicName;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Function;

/**
 * The output for the client: frames waiting for the socket, and replies waiting for earlier ones.
 *
 * <pre>
 *   messages, heartbeats ─────────────────────────► frames ──► socket
 *   replies ──► owed ── all before it are known ──────┘
 * </pre>
 *
 * <p>Clients such as go-nsq assume that replies arrive in command order, but partitions respond in
 * any order. A reply therefore waits until all earlier ones are known. Consecutive publishes in one
 * append share an entry.
 *
 * <p>Frames are slices of arrays that other classes own and share. Their bytes are copied only
 * once, into the buffer that is written to the socket. While a client is not reading, small slices
 * are copied immediately, because each would keep its whole array in memory.
 */
public final class OutboundQueue {
  private static final int WRITE_BYTES_MAX = 256 * 1024;
  private static final int OKS_AT_ONCE = 1024;

  /** Heap overhead per reply, excluding its content. */
  private static final int REPLY_BYTES = 100;

  /** A slice smaller than a quarter of its backing array is copied, so the array can be freed. */
  private static final int ARRAY_SHARE = 4;

  private static final byte[] OK = FrameEncoder.response("OK");
  private static final byte[] OKS = new String(OK, US_ASCII).repeat(OKS_AT_ONCE).getBytes(US_ASCII);

  private final Deque<FrameSlice> frames = new ArrayDeque<>();
  private final Deque<Reply> owed = new ArrayDeque<>();
  private long messageBytesWritten;
  private long messageBytes;
  private long replyBytes;
  private boolean isRestricted;

  /** The outcome of one append. */
  public static final class Ticket implements AppendSender.Outcome {
    final TopicName topic;
    String failure; // null unless it has failed
    Reason reason;
    private boolean settled;
    private long firstId;
    private boolean isDuplicate;

    Ticket(TopicName topic) {
      this.topic = topic;
    }

    @Override
    public void stored(long id, boolean wasStoredBefore) {
      settled = true;
      firstId = id;
      isDuplicate = wasStoredBefore;
    }

    @Override
    public void failed(BrokerException error) {
      Reason kind =
          switch (error.reason()) {
            case OUTCOME_UNKNOWN -> Reason.OUTCOME_UNKNOWN;
            case TOPIC_NOT_FOUND, PARTITION_NOT_FOUND -> Reason.NOT_FOUND;
            case INVALID -> Reason.INVALID;
            default -> Reason.UNAVAILABLE;
          };
      failed(kind, error.getMessage());
    }

    void failed(Reason kind, String why) {
      settled = true;
      reason = kind;
      failure = why;
    }
  }

  /** Either a frame or the replies to the publishes in one append. */
  private static final class Reply {
    final Ticket ticket;
    final ErrorCode failureCode;
    final byte[] frame;
    final Function<Ticket, byte[]> answer; // builds the reply; null = plain OKs
    int oks;

    Reply(Ticket ticket, ErrorCode failureCode, byte[] frame, Function<Ticket, byte[]> answer) {
      this.ticket = ticket;
      this.failureCode = failureCode;
      this.frame = frame;
      this.answer = answer;
    }
  }

  /** Adds the reply to a publish: OK or, if its append fails, an error with {@code failureCode}. */
  public void publish(Ticket ticket, ErrorCode failureCode) {
    Reply last = owed.peekLast();
    if (last == null
        || last.answer != null
        || last.ticket != ticket
        || last.failureCode != failureCode) {
      last = new Reply(ticket, failureCode, null, null);
      owed.addLast(last);
    }
    last.oks++;
  }

  /**
   * Adds the reply to a publish whose client requested the message's location (Youzan's NSQ). All
   * numbers are big-endian:
   *
   * <pre>
   *  0    2            10         18                        26                  30
   * ┌────┬────────────┬──────────┬─────────────────────────┬───────────────────┐
   * │ OK │ message id │ trace id │ offset in the partition │ number of messages│
   * └────┴────────────┴──────────┴─────────────────────────┴───────────────────┘
   * </pre>
   *
   * @param index the message's position in its append
   */
  void publishTraced(Ticket ticket, ErrorCode failureCode, int index, long traceId, int count) {
    publish(
        ticket,
        failureCode,
        stored ->
            ByteBuffer.allocate(30)
                .put((byte) 'O')
                .put((byte) 'K')
                .putLong(stored.firstId + index)
                .putLong(traceId)
                .putLong(MessageId.offset(stored.firstId + index))
                .putInt(count)
                .array());
  }

  /**
   * Adds the reply to a publish for a client that requested details, in ASCII:
   *
   * <pre>
   *   OK 00001555e0fe6000 duplicate not ordered
   *      └── if it wants ids ─────┘ └── if the topic is unordered
   * </pre>
   *
   * @param index the first message's position in its append; negative = omit the ID
   * @param isUnordered whether a partition key was given to an unordered topic
   */
  void publishDetailed(Ticket ticket, ErrorCode failureCode, int index, boolean isUnordered) {
    publish(
        ticket,
        failureCode,
        stored -> {
          String id = index < 0 ? "" : " " + MessageId.toString(stored.firstId + index);
          String repeat = index >= 0 && stored.isDuplicate ? " duplicate" : "";
          return ("OK" + id + repeat + (isUnordered ? " not ordered" : "")).getBytes(US_ASCII);
        });
  }

  private void publish(Ticket ticket, ErrorCode failureCode, Function<Ticket, byte[]> answer) {
    replyBytes += REPLY_BYTES; // unlike a plain OK, this reply uses memory
    owed.addLast(new Reply(ticket, failureCode, null, answer));
  }

  /** Adds a reply that is already known, such as the reply to IDENTIFY. */
  void reply(byte[] frame) {
    replyBytes += frame.length + REPLY_BYTES;
    owed.addLast(new Reply(null, null, frame, null));
  }

  /** Hides file paths in errors sent to this client, which may not be allowed to see all topics. */
  void restrict() {
    isRestricted = true;
  }

  /** An error as this client may see it; see {@link #restrict}. */
  String disclosed(String error) {
    return isRestricted ? Secrets.maskPaths(error) : error;
  }

  void ok() {
    reply(OK);
  }

  public boolean owesReply() {
    return !owed.isEmpty();
  }

  /**
   * Sends all replies up to the first that is not known yet. If a publish has failed, its error is
   * the connection's last reply, and its ticket is returned; otherwise null is returned.
   */
  public Ticket sendReplies() {
    for (Reply head = owed.peekFirst(); head != null; head = owed.peekFirst()) {
      if (head.frame != null) {
        replyBytes -= head.frame.length + REPLY_BYTES;
        send(head.frame);
      } else if (!head.ticket.settled) {
        return null;
      } else if (head.ticket.failure != null) {
        owed.clear();
        send(FrameEncoder.error(head.failureCode + " " + disclosed(head.ticket.failure)));
        return head.ticket;
      } else if (head.answer != null) {
        replyBytes -= REPLY_BYTES;
        send(FrameEncoder.response(head.answer.apply(head.ticket)));
      } else {
        for (int left = head.oks; left > 0; left -= OKS_AT_ONCE) {
          send(new FrameSlice(OKS, 0, Math.min(left, OKS_AT_ONCE) * OK.length, 0));
        }
      }
      owed.pollFirst();
    }
    return null;
  }

  /** Sends a frame that is not a reply, such as a heartbeat. */
  void send(byte[] frame) {
    replyBytes += frame.length + REPLY_BYTES;
    frames.addLast(new FrameSlice(frame, 0, frame.length, 0));
  }

  /** Sends messages, or OKs if the slice's message count is zero. */
  void send(FrameSlice slice) {
    boolean isSmall = slice.sizeBytes() < slice.array().length / ARRAY_SHARE;
    frames.addLast(isSmall && slice.count() > 0 && !frames.isEmpty() ? slice.copied() : slice);
    messageBytes += slice.count() > 0 ? slice.sizeBytes() : 0;
  }

  /** The heap used by messages that the client has not read. */
  long messageBytes() {
    return messageBytes;
  }

  /** The heap used by replies that the client has not read. Plain OKs use none. */
  long replyBytes() {
    return replyBytes;
  }

  boolean isEmpty() {
    return frames.isEmpty();
  }

  /** Takes the next write from the queue: whole slices up to 256 KiB, or one larger slice. */
  ByteBuf nextWrite(ByteBufAllocator allocator) {
    int size = 0;
    for (FrameSlice slice : frames) {
      if (size > 0 && size + slice.sizeBytes() > WRITE_BYTES_MAX) {
        break;
      }
      size += slice.sizeBytes();
    }
    ByteBuf write = allocator.directBuffer(size);
    while (write.readableBytes() < size) {
      FrameSlice slice = frames.pollFirst();
      write.writeBytes(slice.array(), slice.from(), slice.sizeBytes());
      if (slice.count() > 0) {
        messageBytesWritten += slice.sizeBytes();
        messageBytes -= slice.sizeBytes();
      } else if (slice.array() != OKS) {
        replyBytes -= slice.sizeBytes() + REPLY_BYTES;
      }
    }
    return write;
  }

  /** The bytes of messages written since the last call. */
  long takeMessageBytesWritten() {
    long written = messageBytesWritten;
    messageBytesWritten = 0;
    return written;
  }
}
