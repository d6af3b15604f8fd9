/**
 * The delivery logic, in plain Java: no actors, no clock, no message bytes.
 *
 * <p>{@link io.herald.broker.delivery.ChannelLedger} is the entry point. It works with offsets
 * only. The channel actor asks it which consumer gets which message, sends the bytes, and reports
 * the clients' responses.
 *
 * <pre>
 *             offer            +-----------+  finish
 *   unread -----------------&gt;  | in flight | ---------&gt; finished
 *      |                       +-----------+
 *      | publish deferral        |  ^     | requeue(delay)
 *      |                         |  |     v
 *      |        requeue, expire, |  |   +----------+
 *      +------------------------ | -|-&gt; | deferred |
 *             consumer removed   |  |   +----------+
 *                                v  |        | due
 *     take   +----------+  &lt;-------------- --+
 *   +-----   | waiting  |           |
 *   |        +----------+           | redeliver
 *   v            ^ put back         |
 *   fetching ----+------------------+
 * </pre>
 *
 * <p>If consumers filter, an unread message that matches no consumer with capacity is set aside,
 * and other messages overtake it.
 *
 * <p>A message that may have crashed its consumer is set aside too, and retried in ever smaller
 * groups: see {@link io.herald.broker.delivery.Isolation}.
 *
 * <p>In an ordered channel, a message first waits until the previous one with its key is finished:
 * see {@link io.herald.broker.delivery.KeyOrder}.
 *
 * <p>Memory use depends on the number of unfinished messages, not on the backlog. Most messages
 * that were published as deferred use no memory: see {@link
 * io.herald.broker.delivery.ParkedMessages}.
 *
 * <p>{@link io.herald.broker.delivery.LedgerView} gives read-only access. {@link
 * io.herald.broker.delivery.LedgerCounts} counts all messages independently, to verify the ledger.
 */
package io.herald.broker.delivery;
