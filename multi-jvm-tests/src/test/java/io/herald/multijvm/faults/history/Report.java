package io.herald.multijvm.faults.history;

import java.time.Duration;
import java.util.List;

/**
 * The result of checking a history.
 *
 * @param acknowledged messages with OK
 * @param failed messages whose publish got an error frame
 * @param unknown messages whose publish got no response
 * @param consumed distinct messages received, summed over channels
 * @param duplicates deliveries of messages for which FIN had been sent
 * @param forgotten duplicates whose FIN the channel had processed
 * @param longestGap longest time between two OKs of a topic
 * @param residentBytes peak memory of a node
 * @param violations the violations, each with the number of its invariant
 */
public record Report(
    long acknowledged,
    long failed,
    long unknown,
    long consumed,
    long duplicates,
    long forgotten,
    Duration longestGap,
    long residentBytes,
    List<String> violations) {
  public Report {
    violations = List.copyOf(violations);
  }
}
