package io.herald.broker.request;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.pattern.StatusReply;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.common.concurrent.Failures;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.journal.FileErrors;
import java.io.IOException;
import java.util.Optional;

/** The recipient of one partition's reply, which must be sent exactly once. */
public final class ReplyTarget {
  private final int partition;
  private final ActorRef<PartitionReply> replyTo;
  private final Cancellation cancellation = new Cancellation();
  private volatile boolean isAnswered;

  public ReplyTarget(int partition, ActorRef<PartitionReply> replyTo) {
    this.partition = partition;
    this.replyTo = replyTo;
  }

  public ActorRef<PartitionReply> replyTo() {
    return replyTo;
  }

  /** Signals that the client of a query has disconnected. */
  public Cancellation cancellation() {
    return cancellation;
  }

  public boolean isAnswered() {
    return isAnswered;
  }

  private void send(PartitionReply reply) {
    isAnswered = true;
    replyTo.tell(reply);
  }

  public void answer(PartitionResult answer) {
    send(new PartitionReply.Answered(partition, answer));
  }

  public void reject(Reason reason, String message) {
    reject(new BrokerException(reason, message));
  }

  /** Replies with a failure. A {@link BrokerException} is forwarded unchanged. */
  public void reject(Throwable failure) {
    send(
        new PartitionReply.Rejected(
            partition,
            Failures.unwrap(failure) instanceof BrokerException error
                ? error
                : new BrokerException(
                    Reason.NOT_AVAILABLE, "partition " + partition + describe(failure))));
  }

  private static String describe(Throwable failure) {
    Optional<ArchiveException> known = NodeArchive.causeOf(failure);
    if (known.isPresent() && known.get().kind() != ArchiveException.Kind.LOCAL) {
      return " cannot read from the archive: " + known.get().getMessage();
    }
    Optional<String> problem = BrokerException.decodingProblem(failure);
    if (problem.isPresent()) {
      return " cannot read from the store: " + problem.get();
    }
    return Failures.unwrap(failure) instanceof IOException unreadable
        ? " cannot read from the store: " + FileErrors.describe(unreadable)
        : " failed";
  }

  /**
   * Replies with {@link Applied}, or with the error. Any error other than a {@link BrokerException}
   * comes from a write, so the change may have been stored.
   */
  public void settle(StatusReply<Done> outcome) {
    if (outcome.isSuccess()) {
      answer(Applied.INSTANCE);
    } else if (outcome.getError() instanceof BrokerException error) {
      reject(error);
    } else {
      reject(BrokerException.unknown(outcome.getError().getMessage()));
    }
  }
}
