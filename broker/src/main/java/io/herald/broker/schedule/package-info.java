/**
 * The rules of schedules, without Akka or clocks: cron expressions in time zones, and which
 * occurrences are due. A topic stores its schedules, and its partitions publish them.
 */
package io.herald.broker.schedule;
