package io.herald.multijvm.model;

import io.herald.common.text.GoDuration;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.persistence.backup.ContinuousBackup;
import io.herald.persistence.backup.ContinuousBackup.FreezeState;
import io.herald.persistence.backup.Position;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.IntUnaryOperator;

/** The calls of one follower process, as requests to the simulated nodes. */
final class SimulatedSite implements ContinuousBackup.Site {
  private final Run run;
  private final Tally situations;
  private final Runnable beforePoint;
  private final IntUnaryOperator receivedBytes;

  /** The node that gets the requests. */
  int node;

  private int fencedNode;

  /**
   * Creates a site with two faults.
   *
   * @param beforePoint may block, which delays the request for a point
   * @param receivedBytes maps the size of a stream to the size of the part that arrives
   */
  SimulatedSite(Run run, Tally situations, Runnable beforePoint, IntUnaryOperator receivedBytes) {
    this.run = run;
    this.situations = situations;
    this.beforePoint = beforePoint;
    this.receivedBytes = receivedBytes;
  }

  @Override
  public Optional<InputStream> open(OptionalLong previous, List<Position> positions)
      throws IOException {
    beforePoint.run();
    String query =
        previous.isEmpty() ? "" : "?after=" + HexFormat.of().toHexDigits(previous.getAsLong());
    Deployment.Response response = post("/backup" + query, Position.encode(positions));
    if (response.status() == 404 && previous.isPresent()) {
      return Optional.empty();
    } else if (response.status() != 200) {
      if (response.status() != 503 && response.status() != 429) {
        run.fail(new Finding(Invariant.I10_ORDERLY, "POST /backup failed: " + response.text()));
      }
      throw new IOException(response.text());
    }
    situations.count("continued point", previous.isPresent());
    int received = receivedBytes.applyAsInt(response.body().length);
    return Optional.of(new ByteArrayInputStream(response.body(), 0, received));
  }

  @Override
  public Optional<String> reportStored(long beganMillis, Duration interval) {
    String path =
        "/backup/stored?began=" + beganMillis + "&interval=" + GoDuration.format(interval);
    try {
      Deployment.Response response = post(path, new byte[0]);
      situations.count("reported point", response.status() == 200);
      return response.status() == 200 ? Optional.empty() : Optional.of(response.text());
    } catch (IOException failure) {
      return Optional.of(failure.toString());
    }
  }

  @Override
  public FreezeState freeze(String siteId, long promotion) throws IOException {
    if (!run.freezes.mayBeFrozen()) {
      run.fail(new Finding(Invariant.I17_FROZEN, "a site is frozen without a promotion"));
    }
    try {
      Run.Reply reply = run.freezes.supersede(run.deployment.node(fencedNode), promotion);
      if (reply.isOk()) {
        return FreezeState.FROZEN;
      } else if (reply.json().toString().contains("PROMOTION_OVERRULED")) {
        return FreezeState.OVERRULED;
      }
      fencedNode++;
      if (!reply.json().toString().contains("FREEZE_PENDING")) {
        throw new IOException("cannot freeze the site: " + reply.json());
      }
      return FreezeState.PENDING;
    } catch (InterruptedException impossible) {
      throw new AssertionError(impossible);
    }
  }

  private Deployment.Response post(String path, byte[] body) throws IOException {
    try {
      return run.deployment.node(node).send("POST", path, Map.of(), body);
    } catch (InterruptedException impossible) {
      throw new AssertionError(impossible);
    }
  }
}
