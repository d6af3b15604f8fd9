package io.herald.persistence.lease;

import akka.Done;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * The parts of a store: its Raft groups. The topics and partitions of a part should run on its
 * leader, the part's home, which writes to it fastest.
 */
public interface StoreParts {
  /** The number of a part, from 0; the same on all nodes. */
  int partOf(String leaseKey);

  /** The cluster address of the node that reaches a part fastest; empty if there is none now. */
  Optional<String> home(int part);

  /**
   * The cluster addresses of the nodes that can use a part, if more slowly than at home; empty if
   * they are not known.
   */
  List<String> users(int part);

  /**
   * Asks a node whether it can go on running the topics of a part for a while. It cannot if its
   * disk is slow or full, if its copy is damaged or gone, or if it does not answer within a second.
   * A node that is stopping can, because it moves its topics itself.
   *
   * @param node its cluster address
   */
  CompletionStage<Boolean> isFit(String node, int part);

  /** Whether this node leaves topics to others because its disk is slow; does not block. */
  boolean isDiskSlow();

  OtherDisks otherDisks();

  /** Calls to the other nodes that have parts. */
  NodeCalls calls();

  /** Transfers the leadership of all parts to other nodes, because this one is about to stop. */
  CompletionStage<Done> leave();

  /**
   * Compares what all nodes have stored, which may take hours.
   *
   * @param isNew whether to start a comparison, unless one is running
   * @return the findings of the latest comparison so far
   */
  CopyComparison compareCopies(boolean isNew);

  /**
   * A comparison of what all nodes have stored.
   *
   * @param isComplete whether it has ended
   * @param silent the nodes that could not be compared
   * @param differences at most 1000
   */
  record CopyComparison(boolean isComplete, List<String> silent, List<CopyDifference> differences) {
    public CopyComparison {
      silent = List.copyOf(silent);
      differences = List.copyOf(differences);
    }
  }

  /**
   * Events that are damaged or missing on a node.
   *
   * @param node its cluster address
   * @param persistenceId whose events
   * @param fromEvent the first sequence number that may be concerned
   * @param toEvent the last one; 0 if unknown
   * @param fromOffset the first message in the events; -1 if they have none
   * @param toOffset the last one
   * @param what is wrong
   */
  record CopyDifference(
      String node,
      String persistenceId,
      long fromEvent,
      long toEvent,
      long fromOffset,
      long toOffset,
      String what) {}
}
