/**
 * The environment of the deterministic simulation: time, threads, disks, sockets and links, all
 * driven by one seeded queue (docs/design/testing.md). The archive and Raft are in the packages
 * whose interfaces they implement, and {@code io.herald.multijvm.model.Simulator} runs the scripts.
 */
package io.herald.multijvm.simulation;
