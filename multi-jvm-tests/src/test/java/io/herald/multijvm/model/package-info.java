/**
 * The reference model: docs/guarantees.md as executable rules, compared with real nodes.
 *
 * <pre>
 * seed ─► Generator ─► Script ─► Driver ─► Deployment (nodes, disks, archive)
 *                        ▲         │ requests, outcomes, deliveries
 *                     Shrinker ◄─ ModelTopic, ModelChannel ─► Finding
 * </pre>
 *
 * <p>Requests overlap, and some have an unknown outcome, so the model does not hold one state. It
 * keeps every write with the time span of its request, and asks a {@link
 * io.herald.multijvm.model.Register} which values were possible. It reports only what is wrong for
 * all of them.
 *
 * <p>To add a feature, give it steps in {@code Generator}, their requests in {@code Operator} or
 * {@code Publisher}, and its rule in {@code ModelChannel}.
 */
package io.herald.multijvm.model;
