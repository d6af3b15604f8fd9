/**
 * Explains why a channel has a backlog, for the command line, the console and {@code /diagnosis}.
 * The rules are plain Java without clocks or I/O; callers collect the nodes' statistics.
 */
package io.herald.http.diagnosis;
