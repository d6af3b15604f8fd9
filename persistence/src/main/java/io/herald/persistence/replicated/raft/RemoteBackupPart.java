package io.herald.persistence.replicated.raft;

import io.herald.persistence.LocalBackupPart;
import io.herald.persistence.journal.Backup;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.ratis.protocol.exceptions.StateMachineException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Backs up a group that has no replica on this node. A remote member takes one checkpoint for each
 * {@link Backup.Step} and then sends the pages. A request is retried if its response is lost, so
 * requests are numbered, starting at 1.
 */
public final class RemoteBackupPart implements Backup.Part {
  private static final Logger LOG = LoggerFactory.getLogger(RemoteBackupPart.class);
  private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(3);

  private final RemoteReplica member;
  private final String topics;
  private final long backup = ThreadLocalRandom.current().nextLong();
  private long requests;
  private long bytes;

  public RemoteBackupPart(RemoteReplica member, Collection<String> topics) {
    this.member = member;
    this.topics = String.join("\n", topics);
  }

  @Override
  public void checkpoint(Backup.Step step) throws IOException {
    bytes = page().getLong();
  }

  @Override
  public long bytes() {
    return bytes;
  }

  /** A busy node may take longer than the timeout of a single request. */
  @Override
  public ByteBuffer page() throws IOException {
    requests++;
    return RemoteReplica.withRetries(
        () -> member.backup(backup, requests, topics),
        TIMEOUT_NANOS,
        failure -> !(failure instanceof StateMachineException));
  }

  @Override
  public void close() throws IOException {
    member.endBackup(backup);
  }

  /** The checkpoints that this node has taken for other nodes, by backup ID. */
  public static final class Source {
    /** After this idle time, the node running the backup is assumed to have failed. */
    private static final long SILENCE_NANOS = TimeUnit.MINUTES.toNanos(10);

    private final Function<Collection<String>, LocalBackupPart> group; // selected topics, or all
    private final Map<Long, Served> served = new HashMap<>();

    Source(Function<Collection<String>, LocalBackupPart> group) {
      this.group = group;
    }

    private static final class Served {
      private final LocalBackupPart part;
      private long requests;
      private ByteBuffer last;
      private boolean hasEnded; // also set on failure, because a failed request may be retried
      private volatile long askedNanos = System.nanoTime();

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

      /** Returns the size of all checkpoints so far. */
      private ByteBuffer checkpoint(int number) throws IOException {
        part.checkpoint(Backup.Step.values()[number - 1]);
        return ByteBuffer.allocate(Long.BYTES).putLong(part.bytes()).flip();
      }

      synchronized void close() throws IOException {
        hasEnded = true;
        part.close();
      }
    }

    /** Serves {@link RemoteBackupPart#page} for another node. */
    ByteBuffer answer(long backup, long request, String topics) throws IOException {
      Served found;
      synchronized (this) {
        if (request == 1) {
          List<String> wanted = topics.isEmpty() ? List.of() : List.of(topics.split("\n"));
          served.computeIfAbsent(backup, isNew -> new Served(group.apply(wanted)));
        }
        found = served.get(backup);
      }
      if (found == null) {
        throw new IOException("a node that was serving part of the backup has restarted");
      }
      found.askedNanos = System.nanoTime();
      return found.answer(request);
    }

    /** Returns whether there was such a backup. */
    boolean end(long backup) throws IOException {
      Served ended;
      synchronized (this) {
        ended = served.remove(backup);
      }
      if (ended != null) {
        ended.close();
      }
      return ended != null;
    }

    /** Aborts backups whose pages are no longer being requested. */
    void endSilent() {
      long now = System.nanoTime();
      endAll(backup -> now - backup.askedNanos > SILENCE_NANOS);
    }

    /** Aborts all backups because this node no longer holds a replica of the group. */
    public void endAll() {
      endAll(any -> true);
    }

    /** Runs on another thread, because a backup may be taking a checkpoint. */
    private void endAll(Predicate<Served> which) {
      List<Served> ended;
      synchronized (this) {
        ended = served.values().stream().filter(which).toList();
        served.values().removeAll(ended);
      }
      for (Served backup : ended) {
        var unused =
            CompletableFuture.runAsync(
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
