package io.herald.persistence.backup;

import io.herald.persistence.RecordSerializer;
import io.herald.persistence.fencing.FencedEvents;
import io.herald.persistence.journal.RecordFollower.Stored;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import java.io.IOException;
import java.util.List;
import java.util.function.BiFunction;

/** Replays the snapshot and the events of a log without an actor. */
final class StoredState {
  static final RecordSerializer SERIALIZER = new RecordSerializer();

  private StoredState() {}

  static ManifestState manifest(ManifestState start, List<Stored> records) throws IOException {
    return replay(start, records, ManifestState.class, ManifestEvent.class, ManifestState::apply);
  }

  static TopicState topic(TopicState start, List<Stored> records) throws IOException {
    return replay(start, records, TopicState.class, TopicEvent.class, TopicState::apply);
  }

  private static <S, E> S replay(
      S start, List<Stored> records, Class<S> states, Class<E> events, BiFunction<S, E, S> apply)
      throws IOException {
    S state = start;
    for (Stored record : records) {
      Object read = SERIALIZER.fromBinary(record.payload().array(), record.manifest());
      if (states.isInstance(read)) {
        state = states.cast(read);
      } else if (read != FencedEvents.NoOpEvent.INSTANCE) {
        state = apply.apply(state, events.cast(read));
      }
    }
    return state;
  }
}
