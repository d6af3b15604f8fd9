package io.herald.broker.schedule;

/**
 * A schedule and its times, in epoch milliseconds.
 *
 * @param partition the partition that stores its messages
 * @param lastMillis its latest stored occurrence; 0 if it has none
 * @param nextMillis the occurrence that is stored next, which is in the past while that is not
 *     possible; 0 if this node cannot compute it
 */
public record ScheduleStatus(
    String name, ScheduleSpec spec, int partition, long lastMillis, long nextMillis) {}
