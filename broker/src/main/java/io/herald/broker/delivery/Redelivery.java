package io.herald.broker.delivery;

/** The outcome for a message that was fetched for redelivery. */
public enum Redelivery {
  DELIVERED,
  /** No consumer has capacity; the message is back at the head of the queue. */
  PUT_BACK,
  /** The message waits for a matching consumer, to be retried alone, or because it is withheld. */
  PUT_ASIDE,
  /** The message was finished without delivery, because of the consumers' sampling or filters. */
  UNWANTED,
  /** The message was finished without delivery, because it has expired. */
  EXPIRED,
  /** The message has reached the attempt limit and will be dead-lettered. */
  SPENT,
  /** The message no longer exists, because the channel was emptied. */
  GONE
}
