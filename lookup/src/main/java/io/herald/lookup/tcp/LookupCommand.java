package io.herald.lookup.tcp;

import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.registry.Registration;

/** A command that an nsqd sends to port 4160 (nsqlookupd's TCP protocol V1). */
public sealed interface LookupCommand {

  /** IDENTIFY. */
  record Identify(ProducerInfo producer) implements LookupCommand {}

  /** REGISTER topic [channel]. */
  record Register(Registration registration) implements LookupCommand {}

  /** UNREGISTER topic [channel]. */
  record Unregister(Registration registration) implements LookupCommand {}

  /** PING, the only command that may come before IDENTIFY. */
  record Ping() implements LookupCommand {}

  /** An invalid command. The error is sent with one byte per char, and the connection is closed. */
  record Rejected(String error) implements LookupCommand {}
}
