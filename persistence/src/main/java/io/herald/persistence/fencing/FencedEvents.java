package io.herald.persistence.fencing;

import akka.persistence.typed.EventAdapter;
import akka.persistence.typed.EventSeq;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.runtime.NodeRuntime;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;

/**
 * Fences the events of a persistence ID whose leader can change, in a store that accepts writes
 * from any node. Events from a former leader, or from a write that was considered failed, can
 * arrive late, with sequence numbers that the new leader also uses. Each event therefore carries a
 * {@link WriterStamp}, and a replay consists of the newest writer's events plus the events it had
 * read when it started:
 *
 * <pre>
 * sequence number   5    6    7    8   ...  13   14
 * former writer     x    y    z                        y and z arrived after the new writer's recovery
 * new writer             p    mark mark ... mark q
 * replayed          x    p                       q
 * </pre>
 *
 * <p>The first write of each writer is padded with {@link NoOpEvent}s, the marks above. If several
 * events have the highest sequence number, a journal may end the replay after the first of them, as
 * Cassandra's does. With the marks in between, this never hides an event of the newest writer.
 *
 * <p>The Akka replay filter is not enough. It considers the writer that appears last to be the
 * newest. If that is a former writer with a late event, the filter drops all later events of the
 * current writer.
 *
 * <p>A former writer stops as soon as one of its writes turns out to be late, so all late events
 * come from a single write. If that write has {@link #FIRST_WRITE} or more events, the marks may
 * not be enough. Only a topic or partition that starts with that many channels writes that many
 * events in one write.
 *
 * @param <E> type of the events
 * @param <S> type of the state; immutable
 */
public final class FencedEvents<E, S> extends EventAdapter<Object, Object> {
  /** A new writer pads its first write with no-op events to at least this many events. */
  static final int FIRST_WRITE = 8;

  private static final long UNSHARED = 0;
  private static final NodeRuntime.Local<AtomicLong> GENERATIONS =
      new NodeRuntime.Local<>(AtomicLong::new); // shared by all persistence IDs on this node

  private final BiFunction<S, E, S> apply;
  private long epoch = UNSHARED;
  private long life;
  private boolean hasWritten;
  private WriterStamp newest = WriterStamp.NONE;
  private long lastSequenceNr = -1;
  private S beforeLast;

  private record Replayed(WriterStamp writer, Object event) {}

  public FencedEvents(BiFunction<S, E, S> apply) {
    this.apply = apply;
  }

  /**
   * Stamps all further events with this leader epoch. Events get no stamp if this is never called,
   * or if the store itself rejects the writes of former leaders.
   */
  public void stampWith(LeaderEpoch leaderEpoch) {
    epoch = leaderEpoch.isFencedByStore() ? UNSHARED : leaderEpoch.epoch();
  }

  /** Returns the given events, followed by no-op padding if this is the writer's first write. */
  public List<Object> toWrite(List<? extends E> events) {
    List<Object> all = new ArrayList<>(events);
    if (epoch != UNSHARED && !hasWritten && !events.isEmpty()) {
      hasWritten = true;
      do {
        all.add(NoOpEvent.INSTANCE);
      } while (all.size() < FIRST_WRITE);
    }
    return all;
  }

  /** Whether anything was written since the last recovery. */
  boolean hasWritten() {
    return hasWritten;
  }

  /**
   * The state after an event that has just been written or replayed.
   *
   * @param sequenceNr supplies the event's sequence number; called only during replay
   */
  @SuppressWarnings("unchecked") // an event that is not Replayed or a no-op is an E
  public S apply(S state, Object event, LongSupplier sequenceNr) {
    if (event instanceof Replayed replayed) {
      return replay(state, replayed, sequenceNr.getAsLong());
    }
    return event == NoOpEvent.INSTANCE ? state : apply.apply(state, (E) event);
  }

  private S replay(S state, Replayed replayed, long sequenceNr) {
    boolean isUnstamped = replayed.writer().equals(WriterStamp.NONE);
    if (!isUnstamped && replayed.writer().compareTo(newest) < 0) {
      return state; // a late event of a former writer
    }
    S before = sequenceNr == lastSequenceNr ? beforeLast : state;
    newest = isUnstamped ? newest : replayed.writer();
    lastSequenceNr = sequenceNr;
    beforeLast = before;
    return apply(before, replayed.event(), () -> sequenceNr);
  }

  /** Called when recovery completes. Later writes count as coming from a new writer. */
  public void recovered() {
    life = GENERATIONS.get().incrementAndGet();
    hasWritten = false;
    newest = WriterStamp.NONE;
    lastSequenceNr = -1;
    beforeLast = null;
  }

  @Override
  public Object toJournal(Object event) {
    return event;
  }

  @Override
  public String manifest(Object event) {
    return new WriterStamp(epoch, life).toString();
  }

  @Override
  public EventSeq<Object> fromJournal(Object event, String manifest) {
    return EventSeq.single(new Replayed(WriterStamp.parse(manifest), event));
  }

  /** Pads a new writer's first write; {@link FencedEvents} explains why. */
  public enum NoOpEvent {
    INSTANCE
  }

  /**
   * Identifies the writer of an event; later writers compare as greater. If the leader of a
   * persistence ID can change, each event is stored with this stamp, as {@code epoch.life}. Events
   * without a stamp were written while only one node could write to the store. They may precede or
   * follow stamped events, and replay never skips them.
   *
   * @param epoch the leader's epoch; 0 if unstamped
   * @param life a counter that increases each time the actor recovers. It does not reset when a
   *     persistence ID is deleted and reused, which happens if a channel is re-created
   */
  public record WriterStamp(long epoch, long life) implements Comparable<WriterStamp> {
    public static final WriterStamp NONE = new WriterStamp(0, 0);

    /** Parses the output of {@link #toString}, or throws an IllegalArgumentException. */
    public static WriterStamp parse(String text) {
      if (text.isEmpty()) {
        return NONE;
      }
      int dot = text.indexOf('.');
      if (dot < 0) {
        throw new IllegalArgumentException("not a writer stamp: " + text);
      }
      return new WriterStamp(
          Long.parseLong(text.substring(0, dot)), Long.parseLong(text.substring(dot + 1)));
    }

    @Override
    public int compareTo(WriterStamp other) {
      return epoch == other.epoch
          ? Long.compare(life, other.life)
          : Long.compare(epoch, other.epoch);
    }

    @Override
    public String toString() {
      return epoch == 0 ? "" : epoch + "." + life;
    }
  }
}
