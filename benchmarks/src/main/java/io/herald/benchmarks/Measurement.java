package io.herald.benchmarks;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.Locale;

/**
 * The result of one run of a load.
 *
 * @param messages deliveries, or publishes if nothing is delivered
 * @param seconds wall-clock time
 * @param cpuSeconds CPU time of the server; 0 if unknown
 * @param generatorCpuSeconds CPU time of this process, including the compiler and garbage collector
 * @param residentMebibytes resident memory of the server at the end; 0 if unknown
 * @param p50Micros median time from publish to delivery, or to OK, in microseconds; 0 if not
 *     measured
 * @param p99Micros the 99th percentile of the same
 * @param okP50Micros median time from PUB or MPUB to its OK under this load, in microseconds; 0 if
 *     not measured
 * @param okP99Micros the 99th percentile of the same
 * @param reordered messages that arrived after a later one; null if several connections publish or
 *     consume, because the order is then undefined
 * @param backlog the size and drain rate of what was published; null except for {@code storm}
 */
record Measurement(
    long messages,
    double seconds,
    double cpuSeconds,
    double generatorCpuSeconds,
    long residentMebibytes,
    long p50Micros,
    long p99Micros,
    long okP50Micros,
    long okP99Micros,
    Long reordered,
    @JsonInclude(JsonInclude.Include.NON_NULL) Backlog backlog) {

  Measurement withReordered(long more) {
    return with(reordered == null ? more : reordered + more, backlog);
  }

  Measurement withBacklog(Backlog measured) {
    return with(reordered, measured);
  }

  private Measurement with(Long newReordered, Backlog newBacklog) {
    return new Measurement(
        messages,
        seconds,
        cpuSeconds,
        generatorCpuSeconds,
        residentMebibytes,
        p50Micros,
        p99Micros,
        okP50Micros,
        okP99Micros,
        newReordered,
        newBacklog);
  }

  double perSecond() {
    return messages / seconds;
  }

  /** Equivalent to microseconds per message. */
  double cpuSecondsPerMillion() {
    return cpuSeconds * 1e6 / messages;
  }

  double generatorCpuSecondsPerMillion() {
    return generatorCpuSeconds * 1e6 / messages;
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%,10.0f messages/s, %s CPU s per million (generator %.2f)%s%s%s",
        perSecond(),
        cpuSeconds > 0 ? String.format(Locale.ROOT, "%.2f", cpuSecondsPerMillion()) : "unknown",
        generatorCpuSecondsPerMillion(),
        latency("", p50Micros, p99Micros),
        latency("OK ", okP50Micros, okP99Micros),
        reordered == null || reordered == 0
            ? ""
            : String.format(Locale.ROOT, ", %,d reordered", reordered));
  }

  private static String latency(String of, long p50Micros, long p99Micros) {
    return p99Micros == 0
        ? ""
        : String.format(
            Locale.ROOT, ", %sp50 %.2f ms, p99 %.2f ms", of, p50Micros / 1e3, p99Micros / 1e3);
  }
}
