package io.herald.http;

import java.time.Instant;

/** The part of /info that is known only after startup, such as the bound ports. */
public record NodeInfo(String hostname, int tcpPort, int httpPort, Instant startedAt) {}
