/** The dead-letter format shared by the broker and the tools. */
package io.herald.protocol.deadletter;
