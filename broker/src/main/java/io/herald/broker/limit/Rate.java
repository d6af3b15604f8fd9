package io.herald.broker.limit;

/** Messages and body bytes per second. In a limit, 0 means unlimited. */
record Rate(double messages, double bytes) {
  /** How long this limit takes to allow these messages, in milliseconds. */
  double millisFor(double messageCount, double byteCount) {
    return 1000
        * Math.max(messages == 0 ? 0 : messageCount / messages, bytes == 0 ? 0 : byteCount / bytes);
  }
}
