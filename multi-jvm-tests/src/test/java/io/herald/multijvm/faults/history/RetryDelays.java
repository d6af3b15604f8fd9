package io.herald.multijvm.faults.history;

/** I6: how long a failed delivery must wait, given its channel's {@code retry-delay}. */
final class RetryDelays {
  private static final long CAP_DEFAULT_MILLIS = 3_600_000;
  private static final int DOUBLINGS_MAX = 20;

  private RetryDelays() {}

  /** The earliest retry of a requeued delivery. */
  static long requeuedUntil(Receipt requeued, long until) {
    long wait = requeued.isPostponed ? 0 : shortest(requeued, until);
    return Math.max(requeued.requeuedUntil, requeued.saidAt + wait);
  }

  /** The shortest wait after a failure, which doubles with each failure and has 20% jitter. */
  static long shortest(Receipt failed, long until) {
    ChannelHistory channel = failed.session.channel;
    History history = channel.topic.history;
    long from = failed.sentAfter();
    long first = channel.settings.shortest("retry-delay", 0, from, until);
    if (first == 0
        || failed.isReportedDead // a rejected dead letter returns at once
        || history.wasDiskSmall
        || !history.nodeSettings.isUnset("max-deferred-per-channel", from, until)) {
      return 0;
    }
    boolean isCounted =
        failed.isOriginal() && channel.isUndisturbed(failed.message.publish.begin, until);
    int earlier =
        failed.attempt == 2 ? 0 : failed.attempt - 1; // any redelivery is at least the second
    int doublings = isCounted ? Math.min(earlier, DOUBLINGS_MAX) : 0;
    return Math.min(first << doublings, cap(failed, until)) * 4 / 5;
  }

  private static long cap(Receipt failed, long until) {
    return failed.session.channel.settings.shortest(
        "max-retry-delay", CAP_DEFAULT_MILLIS, failed.sentAfter(), until);
  }
}
