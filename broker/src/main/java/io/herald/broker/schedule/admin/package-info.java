/** Schedules for callers of the broker. It is a package above the broker, which runs them. */
package io.herald.broker.schedule.admin;
