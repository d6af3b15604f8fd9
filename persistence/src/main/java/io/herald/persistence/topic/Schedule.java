package io.herald.persistence.topic;

/**
 * A message that a topic publishes at recurring times. Since data format 9.
 *
 * @param cron a valid cron expression
 * @param zone the ID of the time zone in which the expression applies
 * @param partition stores its messages and its latest occurrence. It never changes, because another
 *     partition would not know that occurrence
 * @param revision the topic's revision when it was created, which distinguishes it from a deleted
 *     schedule with the same name
 * @param sinceMillis when its expression or zone was set, in epoch milliseconds; only later
 *     occurrences count
 */
public record Schedule(
    String cron, String zone, String body, int partition, long revision, long sinceMillis) {}
