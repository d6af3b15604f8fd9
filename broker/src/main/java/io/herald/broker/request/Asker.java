package io.herald.broker.request;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.pattern.StatusReply;
import io.herald.broker.request.BrokerException.Reason;

/** The recipient of one partition's answer, which must be sent exactly once. */
public final class Asker {
  private final int partition;
  private final ActorRef<PartitionReply> replyTo;
  private volatile boolean isAnswered;

  public Asker(int partition, ActorRef<PartitionReply> replyTo) {
    this.partition = partition;
    this.replyTo = replyTo;
  }

  public ActorRef<PartitionReply> replyTo() {
    return replyTo;
  }

  public boolean isAnswered() {
    return isAnswered;
  }

  private void send(PartitionReply reply) {
    isAnswered = true;
    replyTo.tell(reply);
  }

  public void answer(PartitionAnswer answer) {
    send(new PartitionReply.Answered(partition, answer));
  }

  public void refuse(Reason reason, String message) {
    refuse(new BrokerException(reason, message));
  }

  /** Refuses because of a failure; a {@link BrokerException} is passed on as it is. */
  public void refuse(Throwable failure) {
    send(
        new PartitionReply.Refused(
            partition,
            BrokerException.unwrap(failure) instanceof BrokerException refusal
                ? refusal
                : new BrokerException(Reason.NOT_AVAILABLE, "partition " + partition + " failed")));
  }

  /**
   * Answers with {@link Applied}, or refuses if the outcome is an error. One that is no {@link
   * BrokerException} comes from a write, so the change may be stored.
   */
  public void settle(StatusReply<Done> outcome) {
    if (outcome.isSuccess()) {
      answer(Applied.INSTANCE);
    } else if (outcome.getError() instanceof BrokerException refusal) {
      refuse(refusal);
    } else {
      refuse(BrokerException.unknown(outcome.getError().getMessage()));
    }
  }
}
