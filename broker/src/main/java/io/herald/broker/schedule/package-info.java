/**
 * Schedules: their requests, the part that publishes them, and the rules for cron expressions and
 * due occurrences, which need neither Akka nor a clock. A topic stores its schedules.
 */
package io.herald.broker.schedule;
