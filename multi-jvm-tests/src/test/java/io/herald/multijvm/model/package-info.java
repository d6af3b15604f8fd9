/**
 * The reference model: random scripts that combine all features, on real nodes.
 *
 * <pre>
 * seed ─► Generator ─► Script ─► Driver ─► Deployment (nodes, disks, archive)
 *                        ▲         │ requests, outcomes, deliveries
 *                     Shrinker ◄─ History, Checker ─► Finding
 * </pre>
 *
 * <p>To add a feature, give it steps in {@code Generator}, their requests in {@code Operator} or
 * {@code Publisher}, and its rule in {@link io.herald.multijvm.faults.history}.
 */
package io.herald.multijvm.model;
