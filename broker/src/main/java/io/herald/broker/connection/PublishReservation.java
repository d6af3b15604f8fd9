package io.herald.broker.connection;

import io.herald.config.ByteSize;
import io.herald.config.ClientMemory;
import io.herald.config.HeapBudget;
import io.herald.protocol.command.ClientCommand.BodyPrefix;
import io.herald.protocol.command.ClientCommand.Publish;
import io.herald.protocol.command.CommandDecoder.Unfinished;
import io.herald.protocol.error.ProtocolException;

/**
 * Reserves memory for a large publish while it arrives on one connection. The socket is read only
 * when all of it fits. While other clients wait for memory, a slow sender is refused. Turns are
 * those of {@link ConnectionStage}, ten a second.
 */
final class PublishReservation {
  /** After this time, a client is refused instead of waiting for memory. */
  private static final int WAIT_TURNS_MAX = 300;

  /** Minimum bytes per turn while other clients wait: half a megabit a second. */
  private static final int TURN_BYTES_MIN = 6400;

  /** A sender may fall behind that rate by two seconds, however fast it was before. */
  private static final int CREDIT_BYTES_MAX = 20 * TURN_BYTES_MIN;

  /** A message with headers counts as so many, because they are copied from map to map. */
  private static final int HEADERS_WEIGHT = 16;

  private static final String SHORTAGE =
      "this node is short of memory for its clients; nothing is stored, try again later";

  private final ClientMemory memory;

  /** Null while the publish is small. */
  private HeapBudget.Place place;

  private Unfinished publish;
  private int waitedTurns;
  private int receivedBytes; // at the previous turn
  private int creditBytes = CREDIT_BYTES_MAX;

  PublishReservation(ClientMemory memory) {
    this.memory = memory;
  }

  /**
   * Called after each chunk of input that ends within the publish.
   *
   * @param arriving the publish whose end has not arrived
   * @param isNewcomer whether the client has not sent a whole command yet
   * @throws ProtocolException if there is no memory for it
   */
  void expect(Unfinished arriving, boolean isNewcomer) throws ProtocolException {
    publish = arriving;
    long messages = weighted(arriving.messages(), arriving.prefix());
    long bytes = ClientMemory.ofPublish(arriving.bodyBytes(), messages);
    if (bytes <= ClientMemory.SHORT_BYTES) {
      end();
    } else if (messages > ClientMemory.PUBLISH_MESSAGES_MAX) {
      String weight = "; a message with headers counts as " + HEADERS_WEIGHT;
      throw refusal(
          ClientMemory.TOO_MANY_MESSAGES + (messages > arriving.messages() ? weight : ""));
    } else if (place != null) {
      require(place.covers(bytes)); // it is larger than first announced
    } else if (arriving.bodyBytes() > memory.bytesMax()) {
      throw refusal(
          "%s of %s do not fit into the %s of memory for clients; restart the node with a larger HERALD_HEAP"
              .formatted(
                  arriving.command(),
                  ByteSize.format(arriving.bodyBytes()),
                  ByteSize.format(memory.bytesMax())));
    } else {
      require(!memory.publishes().refuses(bytes) && !(isNewcomer && memory.isHalfFull()));
      place = memory.publishes().enter(bytes, () -> {}); // seen at the next turn
    }
  }

  /**
   * Checks a publish that has arrived in one chunk, and so has no reservation.
   *
   * @throws ProtocolException if it is large, and memory is overdrawn
   */
  static void checkUnreserved(Publish whole, ClientMemory memory) throws ProtocolException {
    long bytes = ClientMemory.ofPublish(whole.bodyBytes(), weighted(whole.count(), whole.prefix()));
    if (bytes > ClientMemory.SHORT_BYTES && memory.isOverdrawn()) {
      throw new ProtocolException(whole.kind().failure(), whole.word() + " failed: " + SHORTAGE);
    }
  }

  private static long weighted(long messages, BodyPrefix prefix) {
    return prefix == BodyPrefix.NOTHING ? messages : messages * HEADERS_WEIGHT;
  }

  /** Whether the next part of it may be read. */
  boolean hasRoom() {
    return place == null || place.isAdmitted();
  }

  /** Whether memory is reserved or awaited; then {@link #turn} must be called. */
  boolean isActive() {
    return place != null;
  }

  /**
   * Enforces the time limits; called once per turn.
   *
   * @param bufferedBytes how much of the publish has arrived
   * @param isPaused whether the node does not read the socket, because of earlier publishes
   * @throws ProtocolException if the client has waited for too long, or sends too slowly while
   *     others wait
   */
  void turn(int bufferedBytes, boolean isPaused) throws ProtocolException {
    if (!place.isAdmitted()) {
      require(++waitedTurns < WAIT_TURNS_MAX);
      return;
    }
    int gained = bufferedBytes - receivedBytes - (isPaused ? 0 : TURN_BYTES_MIN);
    receivedBytes = bufferedBytes;
    creditBytes = Math.max(0, Math.min(CREDIT_BYTES_MAX, creditBytes + gained));
    if (creditBytes == 0 && !isPaused && memory.isCrowded()) {
      throw refusal("it arrives too slowly while others wait for memory; nothing is stored");
    }
  }

  private void require(boolean isAvailable) throws ProtocolException {
    if (!isAvailable) {
      throw refusal(SHORTAGE);
    }
  }

  private ProtocolException refusal(String why) {
    end(); // once is enough, and the connection may last until earlier publishes are stored
    return new ProtocolException(publish.kind().failure(), publish.command() + " failed: " + why);
  }

  /** Releases the memory: the publish has arrived, or the connection has ended. */
  void end() {
    if (place != null) {
      place.close();
      place = null;
    }
  }
}
