/**
 * The environment of the deterministic simulation: time, threads, disks, sockets and links, all
 * driven by one seeded queue (decision 76). The archive and Raft are in the packages whose
 * interfaces they implement, and {@code io.herald.multijvm.model.Simulator} runs the scripts.
 */
package io.herald.multijvm.simulation;
