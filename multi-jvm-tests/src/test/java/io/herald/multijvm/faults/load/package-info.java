/**
 * Load that continues through faults. Publishers and consumers reconnect like NSQ clients, and
 * record what they observe in a {@link io.herald.multijvm.faults.history.History}.
 */
package io.herald.multijvm.faults.load;
