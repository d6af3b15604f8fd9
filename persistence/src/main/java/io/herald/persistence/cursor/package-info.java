/**
 * The durable state of a channel on one partition: how far it has read, which messages are finished
 * and which must be redelivered.
 *
 * <p>A channel is a cursor on a partition's log, never a copy of its messages. The states and
 * events here are immutable and do not depend on Akka.
 *
 * <pre>
 *            ackFloor                       readTo              tail
 *   ...........|####--##-####-------#-#######|....................|
 *   all finished  # finished (acked)  - not    not read yet
 * </pre>
 */
package io.herald.persistence.cursor;
