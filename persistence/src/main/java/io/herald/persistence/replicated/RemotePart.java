package io.herald.persistence.replicated;

import io.herald.persistence.LocalPart;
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
 * A group of which this node has no replica, in a backup that it makes: a member takes the
 * checkpoints, one for each {@link Backup.Step}, and then sends the pages. A request is repeated if
 * its answer is lost, so requests have numbers, from 1 on.
 */
final class RemotePart implements Backup.Part {
  private static final Logger LOG = LoggerFactory.getLogger(RemotePart.class);
  private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(3);

  private final RemoteReplica member;
  private final String topics;
  private final long backup = ThreadLocalRandom.current().nextLong();
  private long requests;
  private long bytes;

  RemotePart(RemoteReplica member, Collection<String> topics) {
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

  /** A busy node may need longer than a single request waits. */
  @Override
  public ByteBuffer page() throws IOException {
    requests++;
    return RemoteReplica.withRetries(
        () -> member.backup(backup, requests, topics),
        PATIENCE_NANOS,
        failure -> !(failure instanceof StateMachineException));
  }

  @Override
  public void close() throws IOException {
    member.endBackup(backup);
  }

  /** The checkpoints that this node has taken for other nodes, by the number of the backup. */
  static final class Source {
    /** After so long, the node that makes the backup has failed. */
    private static final long SILENCE_NANOS = TimeUnit.MINUTES.toNanos(10);

    private final Function<Collection<String>, LocalPart> group; // with some topics, or all
    private final Map<Long, Served> served = new HashMap<>();

    Source(Function<Collection<String>, LocalPart> group) {
      this.group = group;
    }

    private static final class Served {
      private final LocalPart part;
      private long requests;
      private ByteBuffer last;
      private boolean hasEnded; // also by a failure: a request that failed may come again
      private volatile long askedNanos = System.nanoTime();

      Served(LocalPart part) {
        this.part = part;
      }

      synchronized ByteBuffer answer(long request) throws IOException {
        if (request > requests) {
          if (hasEnded) {
            throw new IOException("a part of the backup has failed on another node");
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

    /** Answers {@link RemotePart#page} on another node. */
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
        throw new IOException("the node that had a part of the backup has been restarted");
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

    /** Ends backups whose pages nobody asks for any more. */
    void endSilent() {
      long now = System.nanoTime();
      endAll(backup -> now - backup.askedNanos > SILENCE_NANOS);
    }

    /** Ends all backups, because this node does not keep the group any more. */
    void endAll() {
      endAll(any -> true);
    }

    /** On another thread, because one may be taking a checkpoint. */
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
                    LOG.warn("Cannot delete what a backup has left: {}", e.toString());
                  }
                });
      }
    }
  }
}
