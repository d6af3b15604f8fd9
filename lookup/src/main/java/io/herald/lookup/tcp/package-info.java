/**
 * Port 4160: nsqlookupd's TCP protocol V1, which nsqds use to register. Bytes go through {@link
 * io.herald.lookup.tcp.LookupCommandDecoder} and {@link io.herald.lookup.tcp.LookupSession} to the
 * registry. Replies are an int32 size followed by that many bytes, with no frame type.
 */
package io.herald.lookup.tcp;
