package io.herald.http.route;

import akka.actor.AbstractExtensionId;
import akka.actor.ClassicActorSystemProvider;
import akka.actor.ExtendedActorSystem;
import akka.actor.Extension;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The newest audit entries of a node, and its copies of those of the other nodes, for {@code GET
 * /audit}. Thread-safe.
 */
public final class RecentAudit implements Extension {
  public static final int CHANGES_MAX = 500;
  private static final int REJECTIONS_MAX = 200;

  /** How many entries of this node are retained, and as many of all the others together. */
  public static final int ENTRIES_MAX = CHANGES_MAX + REJECTIONS_MAX;

  private static final AbstractExtensionId<RecentAudit> ID =
      new AbstractExtensionId<>() {
        @Override
        public RecentAudit createExtension(ExtendedActorSystem system) {
          return new RecentAudit();
        }
      };

  /**
   * A log entry. Strings are stored as the client sent them, without credentials and cut off with
   * three dots after 200 characters.
   *
   * @param who the caller's name; empty if unknown
   * @param value the value involved in the change, such as a log level
   */
  public record Entry(
      Instant at,
      String who,
      String what,
      String topic,
      String channel,
      String query,
      String value,
      String from,
      int result) {}

  /**
   * An entry of another node.
   *
   * @param node that node's HTTP address
   */
  public record Copy(String node, Entry entry) {}

  /** Both lists begin with the newest entry. */
  public record Content(List<Entry> changes, List<Copy> others) {}

  /** Rejections have a separate queue, so that clients without rights cannot evict changes. */
  private static final class Newest<T> {
    private final Deque<T> changes = new ArrayDeque<>();
    private final Deque<T> rejections = new ArrayDeque<>();
    private final Function<T, Entry> entryOf;

    Newest(Function<T, Entry> entryOf) {
      this.entryOf = entryOf;
    }

    void add(T element) {
      int result = entryOf.apply(element).result();
      boolean isRejection = result == 401 || result == 403;
      Deque<T> queue = isRejection ? rejections : changes;
      queue.addFirst(element);
      if (queue.size() > (isRejection ? REJECTIONS_MAX : CHANGES_MAX)) {
        queue.removeLast();
      }
    }

    List<T> list(int limit) {
      return Stream.concat(changes.stream(), rejections.stream())
          .sorted(Comparator.comparing(entryOf.andThen(Entry::at)).reversed())
          .limit(limit)
          .toList();
    }
  }

  private final Newest<Entry> own = new Newest<>(entry -> entry);
  private final Newest<Copy> others = new Newest<>(Copy::entry);
  private volatile Consumer<Entry> listener = entry -> {};

  RecentAudit() {}

  public static RecentAudit of(ClassicActorSystemProvider system) {
    return ID.get(system);
  }

  /** Sets the receiver of this node's new entries, which must not block. */
  public void onEntry(Consumer<Entry> receiver) {
    listener = receiver;
  }

  void add(Entry entry) {
    synchronized (this) {
      own.add(entry);
    }
    listener.accept(entry);
  }

  public synchronized void add(Copy copy) {
    others.add(copy);
  }

  /** Adds the entries from before a restart. Call it before any new ones are added. */
  public synchronized void restore(Content stored) {
    stored.changes().stream().sorted(Comparator.comparing(Entry::at)).forEach(own::add);
    stored.others().stream()
        .sorted(Comparator.comparing((Copy copy) -> copy.entry().at()))
        .forEach(others::add);
  }

  /** At most {@code limit} entries of this node, and as many of the others. */
  public synchronized Content newest(int limit) {
    return new Content(own.list(limit), others.list(limit));
  }
}
