package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.config.Endpoint;
import io.herald.persistence.LocalBackupPart;
import io.herald.persistence.journal.Backup;
import io.herald.persistence.replicated.membership.Json;
import io.herald.persistence.replicated.peer.Responses;
import io.herald.persistence.replicated.peer.StatusExchange;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Backs up a Raft group that has no replica on this node. A member on another node takes one
 * checkpoint for each {@link Backup.Step}, and then sends the data in pages. Requests are numbered
 * from 1, so that a request can be retried if its response is lost. The remote node serves the
 * pages independently of its replica, so they remain available if that replica splits or moves.
 */
public final class RemoteBackupPart implements Backup.Part {
  private static final Logger LOG = LoggerFactory.getLogger(RemoteBackupPart.class);
  private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(3);

  /** The request number that ends a backup and makes the remote node delete its checkpoints. */
  private static final long END = 0;

  /**
   * The data that one Raft group contributes to a backup.
   *
   * @param groups the number of groups in the whole backup
   * @param topics empty for all
   */
  public record Scope(int group, int groups, List<String> topics) {}

  private record Request(long backup, long number, Scope scope) {}

  private final StatusExchange exchange;
  private final Endpoint node;
  private final Scope scope;
  private final long backup = ThreadLocalRandom.current().nextLong();
  private long requests;
  private long bytes;

  public RemoteBackupPart(StatusExchange exchange, Endpoint node, Scope scope) {
    this.exchange = exchange;
    this.node = node;
    this.scope = scope;
  }

  @Override
  public void checkpoint(Backup.Step step) throws IOException {
    bytes = page().getLong();
  }

  @Override
  public long bytes() {
    return bytes;
  }

  /**
   * Fetches the next page of the backup. Retries, because a request to a busy node may time out.
   */
  @Override
  public ByteBuffer page() throws IOException {
    var request = new Request(backup, ++requests, scope);
    ByteBuffer response =
        RemoteReplica.withRetries(
            () -> exchange.backup(node, request),
            TIMEOUT_NANOS,
            failure -> !(failure instanceof ConnectException));
    return Responses.decode(node, response);
  }

  @Override
  public void close() throws IOException {
    if (requests > 0) {
      var unused = exchange.backup(node, new Request(backup, END, scope));
    }
  }

  /** Serves this node's replicas to other nodes that are taking a backup. */
  public static final class Source {
    /** After this idle time, the node running the backup is assumed to have failed. */
    private static final long SILENCE_NANOS = TimeUnit.MINUTES.toNanos(10);

    private final List<LocalReplica> groups;
    private final TaskThreads threads;
    private final Map<Long, Served> served = new HashMap<>();

    /** {@code groups} is a live view of the local replicas, indexed by group number. */
    public Source(List<LocalReplica> groups, TaskThreads threads) {
      this.threads = threads;
      this.groups = groups;
    }

    private static final class Served {
      private final LocalBackupPart part;
      private long requests;
      private ByteBuffer last;
      private boolean hasEnded; // also set on failure, so that a retry fails too
      private volatile long askedNanos = NodeClock.monotonicNanos();

      Served(LocalBackupPart part) {
        this.part = part;
      }

      synchronized ByteBuffer answer(long request) throws IOException {
        if (request > requests) {
          if (hasEnded) {
            throw new IOException("part of the backup failed on another node");
          }
          hasEnded = true;
          last = request <= Backup.Step.values().length ? checkpoint((int) request) : part.page();
          requests = request;
          hasEnded = false;
        }
        return last.duplicate();
      }

      /** Takes the checkpoint for one backup step; returns the size of all checkpoints so far. */
      private ByteBuffer checkpoint(int number) throws IOException {
        part.checkpoint(Backup.Step.values()[number - 1]);
        return ByteBuffer.allocate(Long.BYTES).putLong(part.bytes()).flip();
      }

      synchronized void close() throws IOException {
        hasEnded = true;
        part.close();
      }
    }

    /** Handles a backup request from another node. Failures are encoded in the response. */
    public ByteBuffer answer(ByteBuffer json) {
      return Responses.encode(
          () -> {
            Request request = Json.read(json, Request.class);
            if (request.number() != END) {
              return next(request);
            }
            end(request.backup());
            return ByteBuffer.allocate(0);
          });
    }

    private ByteBuffer next(Request request) throws IOException {
      Served found;
      synchronized (this) {
        if (request.number() == 1 && !served.containsKey(request.backup())) {
          Scope scope = request.scope();
          served.put(
              request.backup(),
              new Served(groups.get(scope.group()).backupPart(scope.topics(), scope.groups())));
        }
        found = served.get(request.backup());
      }
      if (found == null) {
        throw new IOException("a node that was serving part of the backup has restarted");
      }
      found.askedNanos = NodeClock.monotonicNanos();
      return found.answer(request.number());
    }

    private void end(long backup) throws IOException {
      Served ended;
      synchronized (this) {
        ended = served.remove(backup);
      }
      if (ended != null) {
        ended.close();
      }
    }

    /** Aborts backups whose pages are no longer being requested. */
    public void endSilent() {
      long now = NodeClock.monotonicNanos();
      endAll(backup -> now - backup.askedNanos > SILENCE_NANOS);
    }

    /** Aborts all backups because this node has stopped replicating. */
    public void endAll() {
      endAll(any -> true);
    }

    /** Aborts the selected backups, asynchronously because one may be taking a checkpoint. */
    private void endAll(Predicate<Served> which) {
      List<Served> ended;
      synchronized (this) {
        ended = served.values().stream().filter(which).toList();
        served.values().removeAll(ended);
      }
      for (Served backup : ended) {
        threads.executeUnlessShutDown(
            () -> {
              try {
                backup.close();
              } catch (IOException e) {
                LOG.warn("Cannot delete the temporary files of a backup: {}", e.toString());
              }
            });
      }
    }
  }
}
