package io.herald.multijvm.replication;

import java.util.Optional;
import java.util.stream.Stream;

/** The dangerous moments, at which faults and audits are aimed. Most are known by a log line. */
enum Moment {
  ELECTION(null),
  NEW_MEMBERS(null),
  RECOVERED(null),
  SPLITTING("Splitting Raft group"),
  SPLIT("has split off group"),
  CATCHING_UP("is catching up from"),
  CAUGHT_UP("has caught up"),
  DAMAGED_LOG("; copying it from another node"),
  REPAIRED("with a copy from"),
  QUARANTINE("It rejoins the group"),
  SUSPECT_TAIL("is unreadable after entry"),
  DISK_ERROR("has stopped after a disk error"),
  DELETION("deleting its replica"),
  REPLACEMENT("--replace-after"),
  RECOVERY("Recovering Raft group");

  private final String text;

  Moment(String text) {
    this.text = text;
  }

  static Optional<Moment> of(String message) {
    return Stream.of(values())
        .filter(each -> each.text != null && message.contains(each.text))
        .findFirst();
  }
}
