/**
 * The rules of delivery, in plain Java: no actors, no clock, no message bytes.
 *
 * <p>{@link io.herald.broker.delivery.ChannelLedger} is the entry point. It handles offsets only.
 * The channel actor asks it which consumer gets which message, sends the bytes, and reports the
 * clients' answers.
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
 * <p>If consumers filter, an unread message that none with capacity wants begins to wait, and
 * others overtake it.
 *
 * <p>Memory use depends on the number of unfinished messages, not on the backlog. Most of those
 * that were published as deferred take none: see {@link io.herald.broker.delivery.ParkedMessages}.
 *
 * <p>{@link io.herald.broker.delivery.LedgerView} gives read-only access. {@link
 * io.herald.broker.delivery.LedgerBooks} counts all messages independently, to verify the ledger.
 */
package io.herald.broker.delivery;
