package io.herald.multijvm;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Records the attempted and acknowledged publishes to one topic. Every message has a unique ID. */
final class PublishLedger {
  private final Set<Long> attempted = ConcurrentHashMap.newKeySet();
  private final Set<Long> acknowledged = ConcurrentHashMap.newKeySet();

  /** Before the bytes are sent: from now on the broker may deliver it. */
  void attempted(long id) {
    attempted.add(id);
  }

  /** After OK: from now on the broker must deliver it. */
  void acknowledged(long id) {
    acknowledged.add(id);
  }

  /** After a rejection: the broker must never deliver it. */
  void refused(long id) {
    attempted.remove(id);
  }

  Set<Long> attempted() {
    return attempted;
  }

  Set<Long> acknowledged() {
    return acknowledged;
  }
}
