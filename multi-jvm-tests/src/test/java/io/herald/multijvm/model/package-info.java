/**
 * The reference model: random scripts that combine all features, on real or simulated nodes.
 *
 * <pre>
 * seed ─► Generator ─► Script ─► Driver ─► Deployment (nodes, disks, archive)
 *                        ▲         │ requests, outcomes, deliveries
 *                     Shrinker ◄─ History, Checker ─► Finding
 * </pre>
 *
 * <p>To add a feature, give it steps in {@code Generator}, their requests in {@code Operator},
 * {@code Publisher} or {@code Faults}, and its rule in {@link io.herald.multijvm.faults.history}.
 */
package io.herald.multijvm.model;
