package io.herald.broker.delivery;

/**
 * What a message's earlier deliveries mean for its next one, packed into an int. It is not stored:
 * after a restart, a message only needs a few more shared losses to be isolated again.
 *
 * <pre>
 *   │ flags 6 │ timeouts 2 │ shared losses in a row 8 │ group size 16 │
 * </pre>
 *
 * <p>A <em>shared loss</em> is a timeout or disconnect that another message may have caused. A
 * message with a group size is a <em>suspect</em>: its connection may have at most that many
 * messages of the partition in flight with it, including itself ({@link Isolation}).
 */
final class Losses {
  static final int NONE = 0;
  static final int DELIVERED = 1 << 26; // a delivery has ended
  static final int CAPPED = 1 << 27; // the current delivery shows at most five attempts
  static final int POSTPONED = 1 << 28; // its consumer is giving the current delivery back

  /** Deploys often cause two shared losses in a row, so only the third makes a suspect. */
  private static final int SUSPECT_FROM = 3;

  static final int TIMEOUTS_MAX = 3;
  private static final int SHRINK_FACTOR = 4;
  private static final int GROUP_MAX = 0xFFFF;
  private static final int SHARED_MAX = 0xFF;

  private Losses() {}

  static boolean has(int losses, int flag) {
    return (losses & flag) != 0;
  }

  /** The group size; 0 if the message is no suspect. */
  static int group(int losses) {
    return losses & GROUP_MAX;
  }

  static int timeouts(int losses) {
    return losses >> 24 & TIMEOUTS_MAX;
  }

  private static int shared(int losses) {
    return losses >> 16 & SHARED_MAX;
  }

  private static int with(int losses, int shared, int group) {
    return DELIVERED | timeouts(losses) << 24 | Math.min(shared, SHARED_MAX) << 16 | group;
  }

  /**
   * The failures that a delivery adds. Shared losses count only once isolation has confirmed the
   * suspicion, because any message can happen to be the last one that a stopped worker holds.
   */
  static int failures(int losses, Blame blame) {
    return switch (blame) {
      case POSTPONED, CONSUMER, SHARED -> 0;
      case OWN -> 1;
      case ALONE -> 1 + (group(losses) == 1 ? shared(losses) : 0);
    };
  }

  /**
   * The value after a delivery that has ended without a FIN.
   *
   * @param sentTogether the most messages that its connection had in flight, including this one
   */
  static int after(int before, Blame blame, boolean isTimeout, int sentTogether) {
    int losses = before + (isTimeout && timeouts(before) < TIMEOUTS_MAX ? 1 << 24 : 0);
    int shared = shared(losses);
    int group = group(losses);
    if (isTimeout && group == 1) {
      // It has not crashed the consumer, and would idle a connection for each further timeout.
      return with(losses, blame == Blame.ALONE ? 0 : shared, 0);
    }
    return switch (blame) {
      case POSTPONED, OWN -> with(losses, 0, 0);
      case CONSUMER -> with(losses, shared, group);
      case ALONE -> with(losses, group == 1 ? 0 : shared, Math.min(group, 1));
      case SHARED -> {
        int others = Math.min(sentTogether, group == 0 ? GROUP_MAX : group) - 1;
        yield with(losses, shared + 1, shared + 1 < SUSPECT_FROM ? 0 : 1 + others / SHRINK_FACTOR);
      }
    };
  }

  /** What has caused a delivery to end without a FIN. */
  enum Blame {
    POSTPONED, // the consumer gave the message back
    CONSUMER, // it was hung already, or Herald interrupted it, which says nothing of the message
    SHARED, // any of the connection's messages
    ALONE, // this message, because the connection had no other
    OWN // this message, because the consumer said so or has answered a later delivery
  }
}
