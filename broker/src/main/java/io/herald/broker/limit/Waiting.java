package io.herald.broker.limit;

/** What the caller can do with a publish that exceeds a rate limit. */
public enum Waiting {
  /** The caller can delay the publish. */
  POSSIBLE,
  /** The caller is already delaying the publish, so it has been counted as delayed. */
  BEGUN,
  /** The caller cannot delay the publish, and must reject it. */
  IMPOSSIBLE,
  /** The caller cannot delay the publish, and an earlier part of the request is already stored. */
  TOO_LATE,
  /** The caller can neither delay nor reject it, because most of the request is already stored. */
  ADMITTED
}
