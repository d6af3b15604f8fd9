package io.herald.persistence.replicated.raft;

import java.io.IOException;

/** Thrown if a replica or Raft is in the wrong phase for a call. It says nothing about the disk. */
public final class NotRunningException extends IOException {
  private static final long serialVersionUID = 1L;

  public NotRunningException(String reason) {
    super(reason);
  }
}
