package io.herald.http.server;

import akka.http.javadsl.model.HttpRequest;
import io.herald.broker.api.FramedMessages;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import io.netty.buffer.ByteBuf;
import io.netty.util.concurrent.FastThreadLocal;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The simple publish requests at the start of a connection's input that can be stored as one
 * append. This is usually one request, but a pipelining client can send several to the same topic.
 * The bodies stay in the input buffer until {@link #layOut} copies them into message frames. If the
 * run is empty, the input may begin with a {@linkplain #isRouted request for the routes} instead.
 *
 * <pre>
 *   unread  |head|body|head|body|head|bo
 *           ^begin              ^taken   an incomplete request waits for more input
 * </pre>
 */
final class PublishRun {
  private static final FastThreadLocal<byte[]> HEAD =
      new FastThreadLocal<>() {
        @Override
        protected byte[] initialValue() {
          return new byte[RequestHead.BYTES_MAX];
        }
      };

  /** The largest array length that is retained. Larger arrays are released after each run. */
  private static final int KEPT_MAX = 256;

  /** The largest body for the routes. Akka HTTP also reads this much before they reserve memory. */
  private static final int ROUTED_BODY_BYTES_MAX = 64 << 10;

  private final RequestHead head;
  private final int messageBytesMax;
  private final int batchBytesMax;

  private ByteBuf unread;
  private int begin;
  private int taken;
  private boolean needsFallback;
  private boolean isRouted;
  private int wantedBytes;

  private TopicName topic;
  private boolean isHttp10;
  private boolean keepAlive;
  private int[] firsts = new int[1]; // index of each request's first message
  private int requests;
  private int[] froms = new int[1]; // where each message begins in the input
  private int[] lengths = new int[1];
  private int messages;
  private int bodyBytes;

  /**
   * Creates an empty run. Requests that exceed the message size or the /mpub body size are left to
   * Akka HTTP.
   */
  PublishRun(RequestHead head, int messageBytesMax, int batchBytesMax) {
    this.head = head;
    this.messageBytesMax = messageBytesMax;
    this.batchBytesMax = batchBytesMax;
  }

  /**
   * Finds the next run, which begins at the reader index. The buffer must not change before {@link
   * #layOut}.
   */
  void find(ByteBuf input) {
    unread = input;
    begin = input.readerIndex();
    taken = begin;
    needsFallback = false;
    isRouted = false;
    wantedBytes = 0;
    requests = 0;
    messages = 0;
    bodyBytes = 0;
    keepAlive = true;
    while (taken < input.writerIndex() && keepAlive && take()) {}
    unread = null;
  }

  /** Adds the next request to the run. False if it is incomplete or cannot be part of this run. */
  private boolean take() {
    RequestHead.Outcome outcome = readHead();
    if (outcome != RequestHead.Outcome.PUBLISH) {
      needsFallback = outcome == RequestHead.Outcome.FALLBACK;
      if (outcome == RequestHead.Outcome.ROUTED && requests == 0) {
        findRouted();
      }
      return false;
    }
    if (requests > 0 && (isHttp10 || head.isHttp10 || !head.topic.equals(topic))) {
      return false;
    }
    int bodyFrom = taken + head.bytes();
    int bodyTo = bodyFrom + head.contentLength;
    if (head.contentLength > (head.isBatch ? batchBytesMax : messageBytesMax)) {
      needsFallback = true;
      return false;
    }
    if (bodyTo > unread.writerIndex()) {
      wantedBytes = bodyTo - taken;
      return false;
    }
    int before = messages;
    int bytesBefore = bodyBytes;
    if (!addBody(bodyFrom, bodyTo) || messages == before) {
      messages = before;
      bodyBytes = bytesBefore;
      needsFallback = true;
      return false;
    }
    topic = head.topic;
    isHttp10 = head.isHttp10;
    keepAlive = head.keepAlive;
    firsts = withRoom(firsts, requests);
    firsts[requests++] = before;
    taken = bodyTo;
    return true;
  }

  private RequestHead.Outcome readHead() {
    byte[] bytes = HEAD.get();
    int length = Math.min(bytes.length, unread.writerIndex() - taken);
    unread.getBytes(taken, bytes, 0, length);
    return head.read(bytes, length);
  }

  private void findRouted() {
    needsFallback = head.contentLength > ROUTED_BODY_BYTES_MAX;
    isRouted = !needsFallback;
    int bytes = head.bytes() + head.contentLength;
    wantedBytes = isRouted && bytes > unread.writerIndex() - begin ? bytes : 0;
    isHttp10 = head.isHttp10;
    keepAlive = head.keepAlive;
  }

  private boolean addBody(int from, int to) {
    if (!head.isBatch) {
      return add(from, to - from);
    }
    return head.isBinary ? addBinary(from, to) : addLines(from, to);
  }

  /** Finds the messages of a body with one message per line, like {@code MessageSplitter.Lines}. */
  private boolean addLines(int from, int to) {
    int at = from;
    while (at < to) {
      int found = unread.indexOf(at, to, (byte) '\n');
      int lineEnd = found < 0 ? to : found;
      if (lineEnd > at && !add(at, lineEnd - at)) {
        return false;
      }
      at = lineEnd + 1;
    }
    return true;
  }

  /**
   * Finds the messages of a body in the format of MPUB, like {@code MessageSplitter.Binary}. False
   * if bytes follow the last message.
   */
  private boolean addBinary(int from, int to) {
    int at = from + Integer.BYTES;
    if (at > to) {
      return false;
    }
    int left = unread.getInt(from);
    for (; left > 0 && at + Integer.BYTES <= to; left--) {
      int length = unread.getInt(at);
      at += Integer.BYTES;
      if (length > to - at || !add(at, length)) {
        return false;
      }
      at += length;
    }
    return left == 0 && at == to;
  }

  private boolean add(int from, int length) {
    if (length <= 0 || length > messageBytesMax) {
      return false;
    }
    froms = withRoom(froms, messages);
    lengths = withRoom(lengths, messages);
    froms[messages] = from;
    lengths[messages++] = length;
    bodyBytes += length;
    return true;
  }

  private static int[] withRoom(int[] array, int index) {
    return index < array.length ? array : Arrays.copyOf(array, 2 * array.length);
  }

  /** Copies the messages into frames. The input buffer may be reused afterwards. */
  FramedMessages layOut(ByteBuf input, PublishMetadata metadata) {
    byte[] frames = new byte[messages * MessageFrame.HEADER_BYTES + bodyBytes];
    ByteBuffer bytes = input.nioBuffer(begin, taken - begin);
    int at = 0;
    for (int n = 0; n < messages; n++) {
      at = MessageFrame.layOut(frames, at, bytes.position(froms[n] - begin), lengths[n]);
    }
    return new FramedMessages(frames, messages, bodyBytes, Deferrals.NONE, metadata);
  }

  /** Releases the arrays of a large run, because there may be many idle connections. */
  void forget() {
    if (firsts.length + froms.length > KEPT_MAX) {
      firsts = new int[1];
      froms = new int[1];
      lengths = new int[1];
    }
  }

  /** Whether the input does not begin with a complete simple publish. */
  boolean isEmpty() {
    return requests == 0;
  }

  /** Whether the input begins with a request for the routes, whose body may still be arriving. */
  boolean isRouted() {
    return isRouted;
  }

  String routedPath() {
    return head.path;
  }

  /** Removes the complete routed request from the input. Call it right after {@link #find}. */
  HttpRequest takeRouted(ByteBuf input) {
    byte[] body = new byte[head.contentLength];
    input.skipBytes(head.bytes()).readBytes(body);
    return head.toRequest(body);
  }

  /** Whether the request after this run has to be handled by Akka HTTP. */
  boolean needsFallback() {
    return needsFallback;
  }

  /** The size of the incomplete request after this run; 0 if there is none or it is unknown. */
  int wantedBytes() {
    return wantedBytes;
  }

  int bytes() {
    return taken - begin;
  }

  boolean fitsOnePublish() {
    return messages <= ClientMemory.PUBLISH_MESSAGES_MAX;
  }

  /** The memory that the run's messages use until they are stored. */
  long heapBytes() {
    return ClientMemory.ofPublish(bytes(), messages);
  }

  TopicName topic() {
    return topic;
  }

  /** The topic of the run or, if it is empty, of the request that is arriving; null if unknown. */
  TopicName chargedTopic() {
    return isEmpty() ? head.topic : topic;
  }

  int requests() {
    return requests;
  }

  /** The index of a request's first message in the append. */
  int first(int request) {
    return firsts[request];
  }

  /** Whether the client speaks HTTP/1.0; then the run has only one request. */
  boolean isHttp10() {
    return isHttp10;
  }

  /** Whether the connection stays open after the last response. */
  boolean keepAlive() {
    return keepAlive;
  }
}
