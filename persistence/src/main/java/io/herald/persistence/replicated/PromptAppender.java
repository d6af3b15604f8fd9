package io.herald.persistence.replicated;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcFactory;
import org.apache.ratis.grpc.server.GrpcLogAppender;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.util.AwaitForSignal;

/**
 * Ratis's appender, which sends log entries to a follower, without its two races. After either of
 * them, a publisher would wait for the next heartbeat, which is half a second.
 */
final class PromptAppender extends GrpcLogAppender {
  private final AwaitForSignal signal = new Signal();
  private volatile long confirming; // the first call whose answer a reader waits for
  private long sending; // for the thread that sends

  private PromptAppender(RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
    super(server, leader, follower);
  }

  @Override
  public AwaitForSignal getEventAwaitForSignal() {
    return signal;
  }

  /**
   * Ratis calls this for each read, and then waits for the answer to this or a later call. It has
   * triggered a heartbeat before, which may already have been sent as an earlier one.
   */
  @Override
  public long getCallId() {
    long next = super.getCallId();
    confirming = next;
    triggerHeartbeat();
    return next;
  }

  @Override
  public AppendEntriesRequestProto newAppendEntriesRequest(long callId, boolean isHeartbeat)
      throws RaftLogIOException {
    sending = callId;
    return super.newAppendEntriesRequest(callId, isHeartbeat);
  }

  @Override
  protected void resetHeartbeatTrigger() {
    super.resetHeartbeatTrigger();
    if (sending < confirming) {
      triggerHeartbeat();
    }
  }

  /** Ratis finds this class by its name. */
  static final class Rpc implements RpcType {
    @Override
    public String name() {
      return Rpc.class.getName();
    }

    @Override
    public RpcFactory newFactory(Parameters parameters) {
      return new GrpcFactory(parameters) {
        @Override
        public LogAppender newLogAppender(
            RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
          return new PromptAppender(server, leader, follower);
        }
      };
    }
  }

  /** Ratis's own class loses a signal that arrives just before a thread waits for it. */
  static final class Signal extends AwaitForSignal {
    private final Semaphore signals = new Semaphore(0);

    Signal() {
      super("");
    }

    @Override
    public boolean await(long time, TimeUnit unit) throws InterruptedException {
      boolean isSignalled = signals.tryAcquire(time, unit);
      signals.drainPermits();
      return isSignalled;
    }

    @Override
    public void signal() {
      if (signals.availablePermits() == 0) {
        signals.release();
      }
    }
  }
}
