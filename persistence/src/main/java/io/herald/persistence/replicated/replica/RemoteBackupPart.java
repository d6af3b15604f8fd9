package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.common.format.DataFormat;
import io.herald.config.Endpoint;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.backup.BackupPart;
import io.herald.persistence.backup.Backups;
import io.herald.persistence.backup.LocalBackupPart;
import io.herald.persistence.backup.Position;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.peer.Responses;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Backs up a Raft group that has no replica on this node, by calling a {@link LocalBackupPart} on a
 * node that has one. Requests are numbered from 1, so that one can be repeated if its response is
 * lost.
 */
public final class RemoteBackupPart implements BackupPart {
  private static final Logger LOG = LoggerFactory.getLogger(RemoteBackupPart.class);
  private static final int POSITIONS_PER_REQUEST = 2000;

  /**
   * The data that one Raft group contributes to a backup.
   *
   * @param groups the number of groups in the whole backup
   * @param topics empty for all
   */
  public record Scope(int group, int groups, List<String> topics) {}

  private enum Call {
    /** Passes positions, if there are any, and shows that the part is still needed. */
    KNOW,
    STEP,
    PAGE,
    CLOSE,
    /** Starts a hold on retention, whose ID is that of the backup. */
    HOLD,
    RELEASE
  }

  private record Request(
      long backup,
      long number,
      Call call,
      Optional<Scope> scope,
      Optional<Step> step,
      List<Position> positions) {
    static Request of(long backup, Call call) {
      return new Request(backup, 0, call, Optional.empty(), Optional.empty(), List.of());
    }
  }

  private final StatusExchange exchange;
  private final Endpoint node;
  private final Scope scope;
  private final Predicate<String> isOwn;
  private final long backup = ThreadLocalRandom.current().nextLong();
  private long requests;
  private boolean isClosed;

  /** Creates a part without contacting the node. {@code isOwn} selects the group's logs. */
  public RemoteBackupPart(
      StatusExchange exchange, Endpoint node, Scope scope, Predicate<String> isOwn) {
    this.exchange = exchange;
    this.node = node;
    this.scope = scope;
    this.isOwn = isOwn;
  }

  /** Starts or ends a hold on another node. The result never fails. */
  public static CompletableFuture<?> hold(
      StatusExchange exchange, Endpoint node, long id, boolean isHeld) {
    return tell(exchange, node, Request.of(id, isHeld ? Call.HOLD : Call.RELEASE));
  }

  /** Sends a request whose effect would also follow from a timeout on the other node. */
  private static CompletableFuture<?> tell(
      StatusExchange exchange, Endpoint node, Request request) {
    return exchange
        .backupAsync(node, request)
        .exceptionally(
            failure -> {
              LOG.debug("{} did not respond to the backup request {}", node, request, failure);
              return null;
            });
  }

  @Override
  public boolean owns(String id) {
    return isOwn.test(id);
  }

  @Override
  public void know(List<Position> positions) throws IOException {
    for (int from = 0; from < positions.size(); from += POSITIONS_PER_REQUEST) {
      int to = Math.min(positions.size(), from + POSITIONS_PER_REQUEST);
      var unused = call(Call.KNOW, Optional.empty(), positions.subList(from, to));
    }
  }

  @Override
  public Captured run(Step step) throws IOException {
    return Json.read(call(Call.STEP, Optional.of(step), List.of()), Captured.class);
  }

  @Override
  public ByteBuffer page() throws IOException {
    ByteBuffer page = call(Call.PAGE, Optional.empty(), List.of());
    return page.hasArray() ? page : ByteBuffer.allocate(page.remaining()).put(page).flip();
  }

  @Override
  public void keepAlive() throws IOException {
    var unused = call(Call.KNOW, Optional.empty(), List.of());
  }

  /** Repeats a request that has timed out once, because a busy node may still be working on it. */
  private ByteBuffer call(Call call, Optional<Step> step, List<Position> positions)
      throws IOException {
    var request = new Request(backup, ++requests, call, Optional.of(scope), step, positions);
    ByteBuffer response;
    try {
      response = exchange.backup(node, request);
    } catch (ConnectException down) {
      throw down;
    } catch (IOException unanswered) {
      response = exchange.backup(node, request);
    }
    return Responses.decode(node, response);
  }

  @Override
  public void close() {
    if (requests > 0 && !isClosed) {
      isClosed = true;
      var unused = tell(exchange, node, Request.of(backup, Call.CLOSE));
    }
  }

  /** Creates the parts of this node's replicas, and serves them to other nodes. Thread-safe. */
  public static final class Source {
    /** After this idle time, the node running the backup is assumed to have failed. */
    private static final long SILENCE_NANOS = 2 * Backups.IDLE_MAX.toNanos();

    private final List<LocalReplica> groups;
    private final TaskThreads threads;
    private final Map<Long, Served> served = new HashMap<>();
    private volatile Local local; // null until the broker has opened the store

    private record Local(EmbeddedStore store, Optional<SegmentArchive> archive) {}

    /** {@code groups} is a live view of the local replicas, indexed by group number. */
    public Source(List<LocalReplica> groups, TaskThreads threads) {
      this.threads = threads;
      this.groups = groups;
    }

    public void start(EmbeddedStore store, Optional<SegmentArchive> archive) {
      local = new Local(store, archive);
    }

    private Local local() throws IOException {
      Local started = local;
      if (started == null) {
        throw new IOException("a node is still starting");
      }
      return started;
    }

    /** The format of this node's data directory. */
    public DataFormat format() throws IOException {
      return local().store().dataDirectory().format();
    }

    /** A part that reads this node's replica. */
    public BackupPart part(Scope scope) throws IOException {
      LocalBackupPart.Replica replica = groups.get(scope.group()).forBackup(scope.groups());
      return new LocalBackupPart(local().store(), local().archive(), scope.topics(), replica);
    }

    /** Starts or ends a hold on this node. */
    public void hold(long id, boolean isHeld) {
      Optional.ofNullable(local).ifPresent(started -> started.store().backups().hold(id, isHeld));
    }

    private static final class Served {
      private final BackupPart part;
      private long requests;
      private ByteBuffer last;
      private boolean hasEnded; // also set on failure, so that a retry fails too
      private volatile long askedNanos = NodeClock.monotonicNanos();

      Served(BackupPart part) {
        this.part = part;
      }

      synchronized ByteBuffer answer(Request request) throws IOException {
        if (request.number() > requests) {
          if (hasEnded) {
            throw new IOException("part of the backup failed on another node");
          }
          hasEnded = true;
          last = run(request);
          requests = request.number();
          hasEnded = false;
        }
        return last.duplicate();
      }

      private ByteBuffer run(Request request) throws IOException {
        if (request.call() == Call.KNOW) {
          part.know(request.positions());
          return ByteBuffer.allocate(0);
        }
        return request.call() == Call.PAGE
            ? part.page()
            : ByteBuffer.wrap(Json.write(part.run(request.step().orElseThrow())));
      }

      synchronized void close() {
        hasEnded = true;
        part.close();
      }
    }

    /** Handles a backup request from another node. Failures are encoded in the response. */
    public ByteBuffer answer(ByteBuffer json) {
      return Responses.encode(
          () -> {
            Request request = Json.read(json, Request.class);
            switch (request.call()) {
              case HOLD, RELEASE -> hold(request.backup(), request.call() == Call.HOLD);
              case CLOSE -> end(request.backup());
              case KNOW, STEP, PAGE -> {
                return find(request).answer(request);
              }
            }
            return ByteBuffer.allocate(0);
          });
    }

    private synchronized Served find(Request request) throws IOException {
      if (request.number() == 1 && !served.containsKey(request.backup())) {
        served.put(request.backup(), new Served(part(request.scope().orElseThrow())));
      }
      Served found = served.get(request.backup());
      if (found == null) {
        throw new IOException("a node that was serving part of the backup has restarted");
      }
      found.askedNanos = NodeClock.monotonicNanos();
      return found;
    }

    private void end(long backup) {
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

    /** Aborts the selected backups, asynchronously because one may be in the middle of a step. */
    private void endAll(Predicate<Served> which) {
      List<Served> ended;
      synchronized (this) {
        ended = served.values().stream().filter(which).toList();
        served.values().removeAll(ended);
      }
      ended.forEach(backup -> threads.executeUnlessShutDown(backup::close));
    }
  }
}
