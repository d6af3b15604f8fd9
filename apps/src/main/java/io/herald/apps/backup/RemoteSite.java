package io.herald.apps.backup;

import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.text.TextTable;
import io.herald.common.file.FileStatus;
import io.herald.common.text.GoDuration;
import io.herald.http.operation.BackupOperations;
import io.herald.http.operation.ClusterOperations;
import io.herald.http.response.ClusterResponse;
import io.herald.persistence.archive.OfflineArchive;
import io.herald.persistence.backup.ContinuousBackup;
import io.herald.persistence.backup.ContinuousBackup.FreezeState;
import io.herald.persistence.backup.Position;
import io.herald.persistence.journal.FileErrors;
import io.herald.protocol.message.DedupKey;
import java.io.IOException;
import java.io.InputStream;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Stream;

/** The site of a backup, behind its HTTP API. */
final class RemoteSite implements ContinuousBackup.Site {
  private final NodeClient client;
  private final NodeClient fencing;
  private final Optional<Path> directory;
  private final Optional<String> directoryId;
  private List<String> usedDirectories = List.of();
  private int otherNodes; // with their own messages
  private Duration silenceMax;
  private int timeouts; // in a row

  /** {@code directory} is the destination, if that is a directory. */
  RemoteSite(NodeClient client, Optional<Path> directory) {
    this.client = client;
    this.directory = directory;
    this.fencing = client.copy();
    this.directoryId = directory.map(RemoteSite::idOf);
    this.silenceMax = client.nodeCount() > 1 ? NodeClient.TIMEOUT : NodeClient.STREAM_TIMEOUT;
  }

  /** Rejects independent nodes and a directory that is not mounted, and marks a new directory. */
  @Override
  public void prepare() throws IOException {
    ClusterResponse cluster;
    try {
      cluster = client.readQuickly(ClusterOperations.STATUS, ClusterResponse.class);
    } catch (NodeException failure) {
      throw translate(failure);
    }
    boolean isIndependent = cluster.leader().isEmpty();
    if (isIndependent && client.nodeCount() > 1) {
      throw new ContinuousBackup.Rejected(
          "with the embedded store, each node has its own messages. Give --server one node, and"
              + " back up each node to its own file or destination",
          null);
    }
    otherNodes = isIndependent ? cluster.members().size() - 1 : 0;
    usedDirectories =
        cluster.lastBackup().flatMap(ClusterResponse.Backup::destinations).orElse(List.of());
    if (directory.isPresent()) {
      initialize(directory.get());
    }
  }

  private static String idOf(Path directory) {
    return HexFormat.of()
        .toHexDigits(DedupKey.of(directory.toAbsolutePath().normalize().toString()).low());
  }

  /**
   * A directory that is not mounted looks new, or like the name of a new file. Call {@link
   * #prepare} first.
   */
  void checkMounted(Path path) throws IOException {
    Path marker = OfflineArchive.marker(path);
    if (usedDirectories.contains(idOf(path)) && !FileStatus.exists(marker)) {
      throw new ContinuousBackup.Rejected(
          "this site has been backed up to %s, which is now missing or empty. Mount it, or create the file %s to start from scratch"
              .formatted(path, marker),
          null);
    }
  }

  private void initialize(Path path) throws IOException {
    checkMounted(path);
    try {
      OfflineArchive.initialize(path);
    } catch (IOException unusable) {
      throw new ContinuousBackup.Rejected(FileErrors.describe(unusable), unusable);
    }
  }

  /** Says that other nodes have messages that the backup lacks. Call {@link #prepare} first. */
  Optional<String> omission() {
    String sentence = "it has only the messages of %s; back up the %s of its cluster too";
    return Optional.of(sentence.formatted(client.node(), TextTable.count(otherNodes, "other node")))
        .filter(any -> otherNodes > 0);
  }

  /** Lets a node be silent for as long as a single node may. */
  void useLongTimeout() {
    silenceMax = NodeClient.STREAM_TIMEOUT;
  }

  /** Opens a whole point. */
  InputStream open(RequestTarget request) throws IOException {
    try {
      return client.open(request, new byte[0], silenceMax);
    } catch (NodeException failure) {
      throw translate(failure);
    }
  }

  /**
   * Moves on to the next node. If all of them have timed out, the site is slow rather than one node
   * hung, so they get more time.
   *
   * @return whether the failure was a timeout that the next attempt may avoid
   */
  boolean moveOn(IOException failure) {
    client.useNextNode();
    boolean isTimeout =
        Stream.iterate((Throwable) failure, Objects::nonNull, Throwable::getCause)
            .anyMatch(SocketTimeoutException.class::isInstance);
    boolean mayHelp = isTimeout && silenceMax.compareTo(NodeClient.STREAM_TIMEOUT) < 0;
    timeouts = isTimeout ? timeouts + 1 : 0;
    if (mayHelp && timeouts % client.nodeCount() == 0) {
      silenceMax = silenceMax.multipliedBy(2);
    }
    return mayHelp;
  }

  @Override
  public Optional<InputStream> open(OptionalLong previous, List<Position> positions)
      throws IOException {
    String after = previous.isPresent() ? HexFormat.of().toHexDigits(previous.getAsLong()) : null;
    RequestTarget request = RequestTarget.of(BackupOperations.CONTINUE).with("after", after);
    try {
      return Optional.of(client.open(request, Position.encode(positions), silenceMax));
    } catch (NodeException failure) {
      if (previous.isPresent() && failure.isUnknownPoint()) {
        return Optional.empty();
      }
      throw translate(failure);
    }
  }

  @Override
  public Optional<String> reportStored(long beganMillis, Duration interval) {
    timeouts = 0;
    RequestTarget request = RequestTarget.of(BackupOperations.RECORD).with("began", beganMillis);
    if (directoryId.isPresent()) {
      request = request.withHeader("Herald-Destination", directoryId.get());
    }
    try {
      var unused =
          client.callQuickly(
              interval.isZero() ? request : request.with("interval", GoDuration.format(interval)));
      return Optional.empty();
    } catch (NodeException failure) {
      return Optional.of(
          "the node has not recorded the time of this backup: " + failure.getMessage());
    }
  }

  @Override
  public FreezeState freeze(String siteId, long promotion) throws IOException {
    try {
      String found =
          fencing
              .callQuickly(RequestTarget.of(BackupOperations.IMPORT_STORE))
              .path("site_id")
              .asText();
      if (!found.equals(siteId)) {
        String problem =
            "%s belongs to site %s instead of %s".formatted(fencing.node(), found, siteId);
        fencing.useNextNode();
        throw new IOException(problem);
      }
      var unused =
          fencing.callQuickly(
              RequestTarget.of(ClusterOperations.FREEZE)
                  .with("superseded", true)
                  .withHeader("Herald-Promotion", HexFormat.of().toHexDigits(promotion)));
      return FreezeState.FROZEN;
    } catch (NodeException failure) { // after a temporary one, the client moves on by itself
      if (failure.isPending() || failure.isOverruled()) {
        return failure.isPending() ? FreezeState.PENDING : FreezeState.OVERRULED;
      }
      throw translate(failure);
    }
  }

  private static IOException translate(NodeException failure) {
    String message = failure.getMessage();
    return failure.isPermanent()
        ? new ContinuousBackup.Rejected(message, failure)
        : new IOException(message, failure);
  }
}
