/**
 * The fault injection harness. {@link io.herald.multijvm.faults.harness.TestCluster} runs nodes
 * that can be killed, paused, stopped and restarted at the same addresses, and {@link
 * io.herald.multijvm.faults.harness.FaultProxy} disrupts their network traffic.
 */
package io.herald.multijvm.faults.harness;
