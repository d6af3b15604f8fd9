package io.herald.benchmarks;

/**
 * A case of {@code herald bench --features}.
 *
 * @param name the interface, a dash and the feature
 * @param reference the case that does comparable work in the plainest way; empty for a baseline
 * @param count the smaller of its two sizes, in messages unless the name says otherwise
 * @param load measures one size, and fails unless the work was done
 */
record Feature(String name, String reference, int count, Load load) {
  interface Load {
    void run(Trial trial) throws Exception;
  }

  /** A process starts cold every time, so a warm-up is pointless. */
  boolean startsProcesses() {
    return name.startsWith("command-") || name.startsWith("pipe-");
  }

  boolean isSelectedBy(String word) {
    return name.equals(word) || name.startsWith(word + "-");
  }
}
