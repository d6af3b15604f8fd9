package io.herald.http.server;

import io.herald.broker.connection.ClientWatch;
import io.herald.broker.connection.ClientWatch.Input;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.cluster.runtime.ClientMemory;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Cancels the current request of an HTTP connection when its client leaves, by the rules of {@link
 * ClientWatch}. Every response starts with the same bytes, so a probe sends the next of them early.
 * The timer runs on the event loop of the socket, and only while there are requests. Thread-safe.
 */
final class RequestWatch {
  private static final String RESPONSE_START = "HTTP/1.1 ";

  /** The code that currently reads and writes the socket. Called on the event loop. */
  interface Transport {
    /** The memory for input that has been read from the socket, but not handled. */
    long bufferedBytes();

    /** Runs the probe where responses are written, unless one is being written. */
    void betweenResponses(Runnable probe);
  }

  private final Channel socket;
  private final ClientMemory memory;
  private final AtomicBoolean isTicking = new AtomicBoolean();
  private final AtomicReference<Cancellation> current = new AtomicReference<>(Cancellation.NONE);
  private volatile boolean awaitsResponse;
  private volatile boolean hasWholeRequest;
  private volatile Signal signal; // null while the client is connected
  private int probedBytes; // used where responses are written

  // Used on the event loop.
  private final ClientWatch rules = new ClientWatch();
  private Transport transport;
  private Cancellation watched; // the request at the previous tick
  private long countedBytes; // see ClientMemory.recount

  RequestWatch(Channel socket, ClientMemory memory) {
    this.socket = socket;
    this.memory = memory;
  }

  void servedBy(Transport next) {
    transport = next;
  }

  /** Starts to watch a request; {@code isWhole} is false if its body is still arriving. */
  Cancellation begin(boolean isWhole) {
    Cancellation request = new Cancellation();
    current.set(request);
    hasWholeRequest = isWhole;
    awaitsResponse = true;
    if (signal != null) {
      request.signal(signal);
    }
    tickLater();
    return request;
  }

  /** Records that the whole body of the current request has arrived. */
  void bodyEnded() {
    hasWholeRequest = true;
  }

  /** Stops the probes, because the response itself shows whether the client is there. */
  void responding() {
    awaitsResponse = false;
  }

  /** Ends a request whose response is complete. */
  void end(Cancellation request) {
    current.compareAndSet(request, Cancellation.NONE);
    request.clear();
  }

  /** The number of bytes to omit from the next write, because probes have sent them. */
  int takeProbedBytes() {
    int bytes = probedBytes;
    probedBytes = 0;
    return bytes;
  }

  void inputEnded() {
    if (signal == null) {
      signal(Signal.INPUT_ENDED);
    }
  }

  /** A Unix socket also closes on a half-close, so its request gets the usual time to complete. */
  void closed() {
    countedBytes = memory.recount(countedBytes, 0);
    if (socket instanceof NioDomainSocketChannel && awaitsResponse) {
      inputEnded();
      after(ClientWatch.GRACE, () -> signal(Signal.CLOSED));
    } else {
      signal(Signal.CLOSED);
    }
  }

  private void signal(Signal given) {
    signal = given;
    current.get().signal(given);
  }

  /** Continues to read ahead after a read, if the request has been waiting since the last tick. */
  void readCompleted() {
    if (awaitsResponse && current.get().equals(watched)) {
      var unused = readAhead();
    }
  }

  private Input readAhead() {
    long buffered = socket.isActive() ? transport.bufferedBytes() : 0;
    countedBytes = memory.recount(countedBytes, buffered);
    Input input = Input.of(signal != null, buffered, memory);
    if (input == Input.OPEN && awaitsResponse) {
      socket.read();
    }
    return input;
  }

  private void tickLater() {
    if (!isTicking.get() && isTicking.compareAndSet(false, true)) {
      after(ClientWatch.TICK, this::tick);
    }
  }

  private void after(Duration delay, Runnable task) {
    if (!socket.eventLoop().isShuttingDown()) {
      var unused = socket.eventLoop().schedule(task, delay.toNanos(), TimeUnit.NANOSECONDS);
    }
  }

  private void tick() {
    isTicking.set(false);
    if (transport == null || !socket.isActive() || (!awaitsResponse && countedBytes == 0)) {
      return;
    }
    Cancellation request = current.get();
    if (!request.equals(watched)) {
      watched = request;
      rules.reset();
    }
    Input input = readAhead();
    // A client that is still sending its body could take a probe for an early rejection.
    if (rules.tick() && (hasWholeRequest || input == Input.ENDED) && rules.isProbeDue(input)) {
      request.signal(Signal.INPUT_ENDED); // with unread input, it could end unnoticed
      transport.betweenResponses(this::probe);
    }
    tickLater();
  }

  private void probe() {
    if (awaitsResponse && probedBytes < RESPONSE_START.length()) {
      ByteBuf next = socket.alloc().ioBuffer(1).writeByte(RESPONSE_START.charAt(probedBytes++));
      var unused = socket.writeAndFlush(next).addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
    }
  }
}
