package io.herald.protocol.command;

/**
 * Limits on client input.
 *
 * @param lineBytesMax longest command line in bytes, LF included; nsqd's is 16 KiB
 * @param messageBytesMax largest message body in bytes (nsqd {@code --max-msg-size})
 * @param bodyBytesMax largest command body in bytes (nsqd {@code --max-body-size})
 * @param headerBytesMax largest header size per message in bytes (Herald {@code --max-header-size})
 * @param readyCountMax largest RDY (nsqd {@code --max-rdy-count})
 * @param deferMillisMax longest DPUB delay in milliseconds (nsqd {@code --max-req-timeout})
 */
public record CommandLimits(
    int lineBytesMax,
    int messageBytesMax,
    int bodyBytesMax,
    int headerBytesMax,
    int readyCountMax,
    long deferMillisMax) {

  /**
   * Maximum body size of IDENTIFY and AUTH, which unauthenticated clients can send. nsqd applies
   * the PUB limit.
   */
  public static final int INTRODUCTION_BYTES_MAX = 64 << 10;
}
