/**
 * The path of a publish from any protocol to its partition: admission, sending and resending.
 *
 * <pre>
 *   TCP:   connection ─► PublishAdmission ──────────────────────► AppendSender ─► partition
 *   HTTP:  Publisher ──► PublishAdmission ─┬─► WaitingPublish ──► AppendSender ─► partition
 *                                          └─► partition, if it accepts the first attempt
 * </pre>
 */
package io.herald.broker.publish;
