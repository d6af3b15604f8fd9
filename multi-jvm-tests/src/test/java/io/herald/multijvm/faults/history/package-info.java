/**
 * What publishers and consumers saw, and whether it is valid. This package uses no sockets or
 * processes, and the caller supplies the clock.
 *
 * <p>{@link io.herald.multijvm.faults.history.History} records {@link
 * io.herald.multijvm.faults.history.Send}s with their outcome, {@link
 * io.herald.multijvm.faults.history.Receipt}s with what the consumer did, and {@link
 * io.herald.multijvm.faults.history.FaultWindow}s. {@link
 * io.herald.multijvm.faults.history.Checker} validates the history with one class per invariant.
 * The invariants are numbered as in docs/reliability.md.
 */
package io.herald.multijvm.faults.history;
