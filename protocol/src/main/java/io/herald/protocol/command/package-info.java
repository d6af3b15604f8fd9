/** Client commands (NSQ protocol V2) as records, with their decoder and encoder. */
package io.herald.protocol.command;
