package io.herald.http.server;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.common.retry.LogLimit;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.util.AttributeKey;
import io.netty.util.concurrent.Future;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Admits connections up to the limit, and while there is memory for them. Otherwise, it accepts one
 * more and makes it wait until another closes, accepting no others in the meantime.
 */
final class ConnectionLimit extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(HttpServer.class);
  private static final long ASK_AGAIN_MILLIS = 100;

  /** The number of connections that a port admits even if the budget is full. */
  static final int UNCHARGED_MAX = 64;

  /** Heap for the stream of Akka HTTP and the pipelined requests from one socket read. */
  static final int CONNECTION_BYTES = 64 << 10;

  /** Marks a connection whose memory another port has taken over. */
  static final AttributeKey<Boolean> RECLAIMED = AttributeKey.valueOf("herald-reclaimed");

  private final int connectionsMax;
  private final HeapBudget budget;
  private final Runnable closeOne;
  private final LongPredicate reclaims;
  private final LogLimit shortages = new LogLimit(Duration.ofMinutes(1));
  private int open;
  private Channel waiting; // null if below the limit
  private Future<?> askAgain;

  ConnectionLimit(
      int connectionsMax, HeapBudget budget, Runnable closeOne, LongPredicate reclaims) {
    this.connectionsMax = connectionsMax;
    this.budget = budget;
    this.closeOne = closeOne;
    this.reclaims = reclaims;
  }

  @Override
  public void channelRead(ChannelHandlerContext listener, Object connection) {
    if (tryReserve()) {
      enter(listener, (Channel) connection);
      return;
    }
    waiting = (Channel) connection;
    listener.channel().config().setAutoRead(false);
    askAgain =
        listener
            .executor()
            .scheduleWithFixedDelay(
                () -> makeRoom(listener), 0, ASK_AGAIN_MILLIS, TimeUnit.MILLISECONDS);
    String ending = shortages.suffix(System.nanoTime());
    if (ending != null) {
      LOG.warn(
          "all {} connections to {} are in use ({}); closing idle"
              + " connections to admit new clients, which must wait if none is idle{}",
          open,
          listener.channel().localAddress(),
          open < connectionsMax ? "raise HERALD_HEAP for more" : "--http-max-connections",
          ending);
    }
  }

  private boolean tryReserve() {
    return open < connectionsMax
        && (open < UNCHARGED_MAX || budget.tryTake(CONNECTION_BYTES) || tryReclaim());
  }

  private boolean tryReclaim() {
    boolean isFreed = reclaims.test(CONNECTION_BYTES);
    budget.add(isFreed ? CONNECTION_BYTES : 0);
    return isFreed;
  }

  private void makeRoom(ChannelHandlerContext listener) {
    if (tryReserve()) {
      enterWaiting(listener);
    } else {
      closeOne.run();
    }
  }

  private void enter(ChannelHandlerContext listener, Channel connection) {
    open++;
    connection
        .closeFuture()
        .addListener(closed -> listener.executor().execute(() -> left(listener, connection)));
    listener.fireChannelRead(connection);
  }

  private void left(ChannelHandlerContext listener, Channel connection) {
    open--;
    if (waiting != null && !connection.hasAttr(RECLAIMED)) {
      enterWaiting(listener); // takes over the memory
    } else if (open >= UNCHARGED_MAX) {
      budget.add(-CONNECTION_BYTES);
    }
  }

  private void enterWaiting(ChannelHandlerContext listener) {
    Channel next = waiting;
    stopWaiting();
    enter(listener, next);
    listener.channel().config().setAutoRead(true);
  }

  private void stopWaiting() {
    waiting = null;
    askAgain.cancel(false);
  }

  @Override
  public void channelInactive(ChannelHandlerContext listener) {
    if (waiting != null) {
      waiting.unsafe().closeForcibly();
      stopWaiting();
    }
    listener.fireChannelInactive();
  }
}
