package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Section;

/** Consuming over HTTP. */
public final class ConsumeOperations {
  private static final String RECEIPT =
      "receipt?: string[] Receipts from `/channel/receive`. At least one is required, here or in the body.";
  private static final String RECEIPTS =
      "text/plain?: string Receipts, one per line, in addition to those in the query; at most 64 KiB.";
  private static final String SETTLED =
      """
      200: Settlement
      404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND MESSAGE_NOT_IN_FLIGHT
      413: BODY_TOO_BIG""";

  public static final Operation RECEIVE =
      Operation.own("POST /channel/receive", "receive", Access.CONSUME, Reach.NONE)
          .titled(Section.CONSUMING, "Receive messages")
          .explained(
              "Waits for at least one message. The topic and channel are created if necessary; ephemeral channels are not supported.")
          .takes(
              Shared.CHANNEL,
              "max?: 1..1000=10 The maximum number of messages. A response is also limited to about 4 MiB.",
              "wait?: Duration=20s How long to wait for the first message, from 1s to 50s.",
              "timeout?: Duration The time until unfinished messages are redelivered, from 1s to the channel's or the node's `max-msg-timeout`. Defaults to their `msg-timeout`.")
          .responds("200: ReceivedMessages");
  public static final Operation FINISH =
      Operation.own("POST /channel/finish", "finish", Access.CONSUME, Reach.NONE)
          .titled(Section.CONSUMING, "Finish received messages")
          .takes(Shared.CHANNEL, RECEIPT)
          .with(Part.BODY, RECEIPTS)
          .responds(SETTLED);
  public static final Operation REQUEUE =
      Operation.own("POST /channel/requeue", "requeue", Access.CONSUME, Reach.MESSAGE)
          .titled(Section.CONSUMING, "Requeue, postpone or dead-letter messages")
          .explained(
              "Takes receipts, or the `id` of a message that a TCP consumer has in flight; only the latter accepts `cluster=true`. With `dead`, the response is sent after the dead letter is stored.")
          .takes(
              Shared.CHANNEL,
              RECEIPT,
              "delay?: Duration=0s The time until redelivery, up to `--max-req-timeout`. It cannot be combined with `dead` or `id`.",
              "reason?: string Why the message failed.",
              "dead?: string Dead-letter the message now, with this reason.",
              "postpone?: boolean=false The message has not failed. It uses no attempt, and waits only for its delay.",
              "id?: MessageId A message in flight to a TCP consumer, which must still send FIN or REQ. Requires `dead`, `reason` or `postpone`.",
              "timestamp?: string With `id`, the message's timestamp in nanoseconds. Required if several independent nodes have the topic.")
          .with(Part.BODY, RECEIPTS)
          .responds(
              "200: Settlement",
              "403: FORBIDDEN",
              "404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND MESSAGE_NOT_IN_FLIGHT",
              "413: BODY_TOO_BIG");
  public static final Operation TOUCH =
      Operation.own("POST /channel/touch", "touch", Access.CONSUME, Reach.NONE)
          .titled(Section.CONSUMING, "Extend the timeout of received messages")
          .takes(Shared.CHANNEL, RECEIPT)
          .with(Part.BODY, RECEIPTS)
          .responds(SETTLED);

  private ConsumeOperations() {}
}
