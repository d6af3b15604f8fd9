package io.herald.broker.connection;

import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.common.text.ByteSize;
import io.herald.protocol.command.ClientCommand.Publish;
import io.herald.protocol.command.ClientCommand.Publish.Unfinished;
import io.herald.protocol.error.ProtocolException;

/**
 * Reserves memory for a large publish while it is being received. Reading from the socket pauses
 * until there is memory for the whole publish. Slow senders are rejected while other clients are
 * waiting for memory. Time is measured in {@link ConnectionStage} ticks, ten per second.
 */
final class PublishReservation {
  /** How long a client may wait for memory before it is rejected. */
  private static final int WAIT_TICKS_MAX = 300;

  /** Minimum bytes per tick while other clients are waiting (0.5 Mbit/s). */
  private static final int TICK_BYTES_MIN = 6400;

  /** A fast sender earns credit for later pauses: at most two seconds at the minimum rate. */
  private static final int CREDIT_BYTES_MAX = 20 * TICK_BYTES_MIN;

  private static final String SHORTAGE =
      "this node is low on memory for clients; nothing is stored, try again later";

  private final ClientMemory memory;

  /** Null while the publish is small. */
  private HeapBudget.Reservation reservation;

  private Unfinished publish;
  private int waitedTicks;
  private int receivedBytes; // bytes of the publish received as of the previous tick
  private int creditBytes = CREDIT_BYTES_MAX;

  PublishReservation(ClientMemory memory) {
    this.memory = memory;
  }

  /**
   * Reserves memory for a partly received publish; called after each chunk of its input.
   *
   * @param isFirstCommand whether the client has not sent a complete command yet
   * @throws ProtocolException if there is not enough memory
   */
  void expect(Unfinished arriving, boolean isFirstCommand) throws ProtocolException {
    publish = arriving;
    long messages = ClientMemory.weighted(arriving.messages(), arriving.hasHeaders());
    long bytes = ClientMemory.ofPublish(arriving.bodyBytes(), messages);
    if (bytes <= ClientMemory.SMALL_BYTES) {
      end();
    } else if (messages > ClientMemory.PUBLISH_MESSAGES_MAX) {
      throw tooBig(ClientMemory.tooManyMessages(arriving.hasHeaders()));
    } else if (reservation != null) {
      require(reservation.covers(bytes)); // fails if the publish outgrew its reservation
    } else if (arriving.bodyBytes() > memory.bytesMax()) {
      throw tooBig(
          "%s of %s does not fit in the %s of memory for clients; restart the node with a larger HERALD_HEAP"
              .formatted(
                  arriving.command(),
                  ByteSize.format(arriving.bodyBytes()),
                  ByteSize.format(memory.bytesMax())));
    } else {
      ClientMemory ofTopic = memory.of(arriving.topic());
      boolean isTooNew =
          isFirstCommand && memory.isHalfFull() && !ofTopic.budget().isGuaranteed(bytes);
      require(!ofTopic.publishes().rejects(bytes) && !isTooNew);
      reservation = ofTopic.publishes().enter(bytes, () -> {}); // tick() polls the reservation
    }
  }

  /** Rejects a large publish that arrived in one chunk if the memory budget is exceeded. */
  static void checkUnreserved(Publish whole, ClientMemory memory) throws ProtocolException {
    boolean hasHeaders = !whole.headers().jsonByOffset().isEmpty();
    long bytes =
        ClientMemory.ofPublish(
            (long) whole.bodyBytes() + whole.headers().sizeBytes(),
            ClientMemory.weighted(whole.count(), hasHeaders));
    if (bytes > ClientMemory.SMALL_BYTES && memory.isOverdrawn()) {
      throw new ProtocolException(whole.kind().failure(), whole.word() + " failed: " + SHORTAGE);
    }
  }

  /** Whether more of the publish may be read. */
  boolean hasRoom() {
    return reservation == null || reservation.isAdmitted();
  }

  /** Whether a reservation is granted or pending. If so, {@link #tick} must be called. */
  boolean isActive() {
    return reservation != null;
  }

  /**
   * Rejects a client that has waited too long for memory, or sends too slowly while others wait.
   *
   * @param bufferedBytes how much of the publish has arrived
   * @param isPaused whether reading is paused because of earlier publishes
   */
  void tick(int bufferedBytes, boolean isPaused) throws ProtocolException {
    if (!reservation.isAdmitted()) {
      require(++waitedTicks < WAIT_TICKS_MAX);
      return;
    }
    int gained = bufferedBytes - receivedBytes - (isPaused ? 0 : TICK_BYTES_MIN);
    receivedBytes = bufferedBytes;
    creditBytes = Math.max(0, Math.min(CREDIT_BYTES_MAX, creditBytes + gained));
    if (creditBytes == 0 && !isPaused && memory.hasWaiters()) {
      throw rejection(
          "the body is arriving too slowly while other clients wait for memory;"
              + " nothing is stored");
    }
  }

  private void require(boolean isAvailable) throws ProtocolException {
    if (!isAvailable) {
      throw rejection(SHORTAGE);
    }
  }

  private ProtocolException tooBig(String why) {
    end();
    return ProtocolException.tooBig(
        publish.kind().failure(), publish.command() + " failed: " + why);
  }

  ProtocolException rejection(String why) {
    end(); // stops further ticks, which would reject the publish again
    return new ProtocolException(publish.kind().failure(), publish.command() + " failed: " + why);
  }

  /** Releases the memory when the publish is complete or the connection has closed. */
  void end() {
    if (reservation != null) {
      reservation.close();
      reservation = null;
    }
  }
}
