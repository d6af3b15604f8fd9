package io.herald.broker.limit;

/** Messages and body bytes per second. In a limit, 0 means unlimited. */
record Rate(double messages, double bytes) {
  /** This rate as a fraction of a limit, in messages or in bytes, whichever fraction is smaller. */
  double partOf(Rate limit) {
    return Math.min(
        limit.messages == 0 ? 1 : messages / limit.messages,
        limit.bytes == 0 ? 1 : bytes / limit.bytes);
  }

  /** The milliseconds needed to send this many messages and bytes at this rate. */
  double millisFor(double messageCount, double byteCount) {
    return 1000
        * Math.max(messages == 0 ? 0 : messageCount / messages, bytes == 0 ? 0 : byteCount / bytes);
  }
}
