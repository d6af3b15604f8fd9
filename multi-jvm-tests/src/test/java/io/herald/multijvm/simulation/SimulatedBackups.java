package io.herald.multijvm.simulation;

import io.herald.http.NodeStatus;
import io.herald.http.response.HttpError;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.backup.Backups;
import io.herald.persistence.backup.Position;
import java.io.InputStream;
import java.util.OptionalLong;
import java.util.Set;

/** Serves the points of a simulated node, as {@code io.herald.apps.NodeBackups} does. */
public final class SimulatedBackups implements NodeStatus.Points {
  private final Backups backups;

  /** Call this on the node's host. */
  public SimulatedBackups(BackupSource source) {
    this.backups = new Backups(source, new RunningSite());
  }

  private static final class RunningSite implements Backups.Site {
    @Override
    public String id() {
      return "simulation";
    }

    @Override
    public OptionalLong completedFreeze() {
      return OptionalLong.empty();
    }
  }

  @Override
  public InputStream open(Set<String> topics) {
    return backups.open(topics);
  }

  @Override
  public InputStream follow(OptionalLong previous, byte[] positions) {
    return backups
        .follow(previous, Position.decode(positions))
        .orElseThrow(() -> new HttpError(404, "POINT_NOT_FOUND", "send all positions"));
  }
}
