package io.herald.multijvm.simulation;

import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.shard.PartitionEntity;
import io.herald.cluster.routing.ShardHost;
import java.util.ArrayList;
import java.util.List;

/**
 * Delays administrative changes between nodes while other messages pass, as a queue on a former
 * leader or one blocked link does.
 */
public final class LateRequests {
  private final List<Runnable> delayed = new ArrayList<>();
  private int passing = Integer.MAX_VALUE;

  /** Delays the nth such message from now, counted from 1, and all that follow it. */
  public void delayFrom(int nth) {
    passing = nth - 1;
  }

  /** Lets further messages pass, and returns the tasks that send the delayed ones. */
  public List<Runnable> take() {
    passing = Integer.MAX_VALUE;
    List<Runnable> taken = List.copyOf(delayed);
    delayed.clear();
    return taken;
  }

  void sendOrDelay(Object message, Runnable send) {
    if (isChange(message) && passing-- <= 0) {
      delayed.add(send);
    } else {
      send.run();
    }
  }

  private static boolean isChange(Object message) {
    if (message instanceof ShardHost.Envelope envelope) {
      return isChange(envelope.command());
    } else if (message instanceof PartitionEntity.Forward forward) {
      return forward.command() instanceof PartitionProtocol.Ask ask
          && ask.request().isConditional();
    }
    return message instanceof TopicProtocol.Delete
        || (message instanceof TopicProtocol.Ask ask && ask.request().isConditional());
  }
}
