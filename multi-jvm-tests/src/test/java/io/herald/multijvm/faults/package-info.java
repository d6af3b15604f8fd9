/**
 * Fault injection tests for Herald's guarantees. In reading order:
 *
 * <ol>
 *   <li>{@link io.herald.multijvm.faults.FaultsTest} runs a {@link io.herald.multijvm.faults.Round}
 *       for each sequence of faults in the {@link io.herald.multijvm.faults.FaultCatalog}.
 *   <li>A round starts load ({@code load}) on nodes ({@code harness}), injects the faults, and
 *       waits for the nodes to become idle.
 *   <li>All participants record what they observe, and the checker ({@code history}) validates that
 *       against the invariants of docs/reliability.md.
 * </ol>
 *
 * <pre>
 *   -Dfaults.profile=long                 random variants, order and durations of the faults
 *   -Dfaults.seed=N -Dfaults.only=NAME    reproduce one round
 * </pre>
 *
 * Each round prints its seed. The seed determines the actions and, as far as possible, their
 * timing.
 */
package io.herald.multijvm.faults;
