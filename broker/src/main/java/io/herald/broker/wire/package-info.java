/** The wire format of inter-node messages. */
package io.herald.broker.wire;
