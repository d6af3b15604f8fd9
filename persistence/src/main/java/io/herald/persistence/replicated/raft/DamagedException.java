package io.herald.persistence.replicated.raft;

import java.io.IOException;
import java.nio.file.Path;

/** Thrown when a replica's files are missing data that had been fsynced. */
public final class DamagedException extends IOException {
  private static final long serialVersionUID = 1L;

  public DamagedException(String reason) {
    super(reason);
  }

  public DamagedException(Path group, long entry) {
    this("the Raft log in %s is damaged: entry %d cannot be read".formatted(group, entry));
  }
}
