package io.herald.apps.backup;

import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.common.text.GoDuration;
import io.herald.persistence.backup.ContinuousBackup;
import io.herald.persistence.backup.Position;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** The site of a backup, behind its HTTP API. */
record RemoteSite(NodeClient client) implements ContinuousBackup.Site {
  @Override
  public Optional<InputStream> open(OptionalLong previous, List<Position> positions)
      throws IOException {
    RequestTarget request = RequestTarget.of("/backup");
    if (previous.isPresent()) {
      request = request.with("after", HexFormat.of().toHexDigits(previous.getAsLong()));
    }
    try {
      return Optional.of(client.open(request, Position.encode(positions)));
    } catch (NodeException failure) {
      if (previous.isPresent() && failure.isUnknownPoint()) {
        return Optional.empty();
      }
      throw translate("", failure);
    }
  }

  @Override
  public Optional<String> reportStored(long beganMillis, Duration interval) {
    RequestTarget request = RequestTarget.of("/backup/stored").with("began", beganMillis);
    try {
      var unused =
          client.change(
              interval.isZero() ? request : request.with("interval", GoDuration.format(interval)));
      return Optional.empty();
    } catch (NodeException failure) {
      return Optional.of(
          "the node has not recorded the time of this backup: " + failure.getMessage());
    }
  }

  @Override
  public boolean freeze() throws IOException {
    try {
      var unused = client.change(RequestTarget.of("/cluster/freeze").with("superseded", true));
      return true;
    } catch (NodeException failure) {
      if (failure.isPending()) {
        return false;
      }
      throw translate("cannot freeze the site: ", failure);
    }
  }

  private static IOException translate(String prefix, NodeException failure) {
    String message = prefix + failure.getMessage();
    return failure.isPermanent()
        ? new ContinuousBackup.Rejected(message, failure)
        : new IOException(message, failure);
  }
}
