package io.herald.protocol.error;

/**
 * The codes at the start of error frames (NSQ protocol, errors). All except the FIN, REQ and TOUCH
 * errors close the connection.
 */
public enum ErrorCode {
  /** The first four bytes were not a known protocol magic. */
  E_BAD_PROTOCOL,
  /** Unknown command, wrong state, or a parameter out of range. */
  E_INVALID,
  /** A body with an invalid size or content. */
  E_BAD_BODY,
  /** An invalid topic name. */
  E_BAD_TOPIC,
  /** An invalid channel name. */
  E_BAD_CHANNEL,
  /** A message that is empty or too large. */
  E_BAD_MESSAGE,
  /** Headers that are too large or malformed (Youzan's NSQ). */
  E_INVALID_JSON_HEADER,
  /** An invalid deduplication key or partition key (Herald only). */
  E_BAD_KEY,
  /** An unknown or malformed publish option (Herald only). */
  E_BAD_OPTION,
  /** IDENTIFY failed, for example because it requested both deflate and snappy. */
  E_IDENTIFY_FAILED,
  /** SUB was rejected, for example because there are too many consumers. */
  E_SUB_FAILED,
  /** PUB failed. */
  E_PUB_FAILED,
  /** MPUB failed. It stores either all of its messages or none. */
  E_MPUB_FAILED,
  /** DPUB failed. */
  E_DPUB_FAILED,
  /**
   * The partition that the command names (Youzan's NSQ), or the topic of a cancellation, does not
   * exist.
   */
  E_TOPIC_NOT_EXIST,
  /**
   * A publish to a numbered partition failed (Youzan's NSQ). Unlike {@link #E_PUB_FAILED}, it makes
   * Youzan's clients look up the topic again.
   */
  E_FAILED_ON_NOT_WRITABLE,
  /** INTERNAL_CREATE_TOPIC failed (Youzan's NSQ). */
  E_CREATE_TOPIC_FAILED,
  /** FIN for a message that is not in flight on this connection. */
  E_FIN_FAILED,
  /** REQ for a message that is not in flight on this connection, or with an invalid option. */
  E_REQ_FAILED,
  /** TOUCH for a message that is not in flight on this connection. */
  E_TOUCH_FAILED,
  /** AUTH was sent, but no auth server is configured. */
  E_AUTH_DISABLED,
  /** The command requires AUTH first. */
  E_AUTH_FIRST,
  /** No auth server returned a valid response. */
  E_AUTH_FAILED,
  /** The client is not authorized. */
  E_UNAUTHORIZED,
  /** The total or per-address connection limit was reached (Herald only). */
  E_TOO_MANY_CONNECTIONS;

  /**
   * The start of the error text after {@link #E_PUB_FAILED}, {@link #E_MPUB_FAILED} and {@link
   * #E_DPUB_FAILED} if the messages may have been stored anyway. A retry is then safe only with a
   * deduplication key. Any other text means that nothing was stored. HTTP returns the same text
   * with status 504.
   */
  public static final String OUTCOME_UNKNOWN = "it is unknown whether this is stored";
}
