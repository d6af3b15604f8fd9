/**
 * What clients saw, and whether docs/guarantees.md allows it. The workload of the fault rounds and
 * the scripts of the reference model record into a {@link
 * io.herald.multijvm.faults.history.History}, and the {@link
 * io.herald.multijvm.faults.history.Checker} applies the same rules to both. This package uses no
 * sockets or processes, and the caller supplies the clock.
 *
 * <p>Requests overlap, and some have an unknown outcome, so a history does not have one state. It
 * keeps every write with the time span of its request, and asks a {@link
 * io.herald.multijvm.faults.history.Register} which values were possible. The checker reports only
 * what is wrong for all of them. The invariants are numbered as in docs/reliability.md.
 */
package io.herald.multijvm.faults.history;
