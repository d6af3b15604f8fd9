package io.herald.multijvm.model;

/** The stores, and the number of nodes that the model runs on each. */
enum Store {
  EMBEDDED(1),
  REPLICATED(3),
  /** The replicated store, with steps that add, lose and remove nodes. */
  ELASTIC(3),
  CASSANDRA(2),
  /** The embedded store in the simulation. */
  SIMULATED(1),
  /** The replicated store in the simulation, on a model of Ratis. */
  SIMULATED_CLUSTER(3);

  final int nodes;

  Store(int nodes) {
    this.nodes = nodes;
  }

  /** Whether messages are on the nodes' disks, which archives and backups require. */
  boolean isOnDisk() {
    return this != CASSANDRA;
  }

  boolean isSimulated() {
    return this == SIMULATED || this == SIMULATED_CLUSTER;
  }
}
