package io.herald.persistence.topic;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.persistence.serialization.GoldenFile;
import io.herald.persistence.serialization.GoldenFilesTest;
import io.herald.persistence.topic.TopicEvent.ChannelConfigured;
import io.herald.persistence.topic.TopicEvent.ChannelCreated;
import io.herald.persistence.topic.TopicEvent.ChannelDeleted;
import io.herald.persistence.topic.TopicEvent.PartitionsAdded;
import io.herald.persistence.topic.TopicEvent.TopicConfigured;
import io.herald.persistence.topic.TopicEvent.TopicCreated;
import io.herald.persistence.topic.TopicEvent.TopicDeleted;
import io.herald.persistence.topic.TopicEvent.TopicPaused;
import io.herald.persistence.topic.TopicState.Phase;
import io.herald.protocol.name.ChannelName;
import java.io.IOException;
import java.io.NotSerializableException;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class TopicRecordsTest extends GoldenFilesTest {
  private static final ChannelName A = new ChannelName("a");
  private static final ChannelName B = new ChannelName("b");
  private static final SettingValues VALUES =
      SettingValues.of(Map.of("retention-age", "1h", "when-full", "reject"));

  private static final TopicEvent SCHEDULES_SET =
      new TopicEvent.SchedulesSet(
          Map.of(
              "nightly",
              new Schedule("30 2 * * *", "Europe/Berlin", "é", 1, 6, 1_800_000_000_000L)));

  /** Manifest → the object that its golden file contains. */
  static Map<String, Object> samples() {
    return Map.ofEntries(
        entry("TopicCreated", new TopicCreated(1_800_000_000_000L, new TopicSpec(3, true))),
        entry("ChannelCreated", new ChannelCreated(A)),
        entry("ChannelsConfirmed", new TopicEvent.ChannelsConfirmed(7)),
        entry("ChannelDeleted", new ChannelDeleted(new ChannelName("archive.2"))),
        entry("PartitionsAdded", new PartitionsAdded(300, false, 0)),
        entry("OverflowAdded", TopicEvent.OverflowAdded.INSTANCE),
        entry("TopicPaused", new TopicPaused(true)),
        entry("TopicDeleted", TopicDeleted.INSTANCE),
        entry(
            "TopicRecovered",
            new TopicEvent.TopicRecovered(
                live(Set.of(A), false, TopicSpec.of(2)).recoveredAt(9, TopicSpec.of(2)))),
        entry("SchedulesSet", SCHEDULES_SET),
        entry("ScheduleDeleted", new TopicEvent.ScheduleDeleted("nightly")),
        entry("TopicConfigured", new TopicConfigured(VALUES)),
        entry("ChannelConfigured", new ChannelConfigured(A, SettingValues.NONE)),
        entry(
            "TopicState",
            live(new TreeSet<>(Set.of(A, B)), true, new TopicSpec(300, true))
                .withConfig(new TopicConfig(VALUES, Map.of(A, VALUES)))));
  }

  private static TopicState live(Set<ChannelName> channels, boolean paused, TopicSpec spec) {
    return new TopicState(
        Phase.LIVE, 1_800_000_000_000L, channels, paused, spec, TopicConfig.NONE, 5, Map.of(), 0);
  }

  TopicRecordsTest() {
    super("topic", samples());
  }

  @Test
  void everyEventHasASample() {
    assertThat(samples().values().stream().map(Object::getClass))
        .contains(TopicEvent.class.getPermittedSubclasses());
  }

  @Test
  void schedulesStayUntilTheyOrTheirTopicAreDeleted() throws IOException {
    TopicState state =
        live(Set.of(), false, TopicSpec.of(2))
            .apply(SCHEDULES_SET)
            .apply(new ChannelCreated(A))
            .apply(new TopicPaused(true))
            .recoveredAt(9, TopicSpec.of(2));
    byte[] golden = GoldenFile.bytes("topic", "TopicWithSchedules");

    assertThat(state.schedules()).containsOnlyKeys("nightly");
    assertThat(serializer.toBinary(state)).isEqualTo(golden);
    assertThat(serializer.fromBinary(golden, "TopicState@8")).isEqualTo(state);
    assertThat(state.apply(new TopicEvent.ScheduleDeleted("nightly")).schedulesIfAny()).isEmpty();
    assertThat(state.apply(TopicDeleted.INSTANCE).schedules()).isEmpty();
  }

  @Test
  void unknownTypesAndRecordsFromLaterReleasesAreRejected() {
    assertThatThrownBy(() -> serializer.manifest("text"))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> serializer.fromBinary(new byte[] {1}, "TopicSold"))
        .isInstanceOf(NotSerializableException.class)
        .hasMessageContainingAll("TopicSold", "later release");
  }

  @Test
  void topicStateIsBuiltFromItsEvents() {
    TopicState created = TopicState.NONE.apply(new TopicCreated(7, TopicSpec.of(3)));
    assertThat(created)
        .isEqualTo(
            new TopicState(
                Phase.LIVE, 7, Set.of(), false, TopicSpec.of(3), TopicConfig.NONE, 1, Map.of(), 0));
    TopicState used =
        created
            .apply(new ChannelCreated(B))
            .apply(new ChannelCreated(A))
            .apply(new ChannelCreated(A))
            .apply(new TopicPaused(true));
    assertThat(used)
        .isEqualTo(
            new TopicState(
                Phase.LIVE,
                7,
                Set.of(A, B),
                true,
                TopicSpec.of(3),
                TopicConfig.NONE,
                5,
                Map.of(),
                0));
    assertThat(used.channels()).containsExactly(A, B);
    assertThat(used.apply(new PartitionsAdded(5, true, 9)))
        .isEqualTo(
            new TopicState(
                Phase.LIVE,
                7,
                Set.of(A, B),
                true,
                new TopicSpec(5, false, 3, false, false, 9),
                TopicConfig.NONE,
                6,
                Map.of(),
                0));
    assertThat(used.apply(new ChannelDeleted(B)).channels()).containsExactly(A);
    assertThat(used.apply(new TopicPaused(false)).paused()).isFalse();
    assertThat(created.channels()).as("states never change").isEmpty();
  }

  @Test
  void aRecreatedTopicInheritsNothing() {
    TopicState deleted =
        new TopicState(
                Phase.LIVE, 7, Set.of(A), true, TopicSpec.of(3), TopicConfig.NONE, 3, Map.of(), 0)
            .apply(TopicDeleted.INSTANCE);
    assertThat(deleted)
        .isEqualTo(
            new TopicState(
                Phase.DELETED,
                7,
                Set.of(),
                false,
                TopicSpec.of(3),
                TopicConfig.NONE,
                4,
                Map.of(),
                0));
    assertThat(deleted.isLive()).isFalse();
    assertThat(deleted.apply(new TopicCreated(8, TopicSpec.of(2))))
        .isEqualTo(
            new TopicState(
                Phase.LIVE, 8, Set.of(), false, TopicSpec.of(2), TopicConfig.NONE, 5, Map.of(), 0));
  }

  @Test
  void channelSettingsAreDeletedWithTheChannel() {
    TopicState set =
        live(Set.of(A, B), false, TopicSpec.of(1))
            .apply(new TopicConfigured(VALUES))
            .apply(new ChannelConfigured(A, VALUES))
            .apply(new ChannelConfigured(B, VALUES))
            .apply(new ChannelConfigured(B, SettingValues.of(Map.of("when-full", ""))));
    assertThat(set.config().topic()).isEqualTo(VALUES);
    assertThat(set.config().of(A)).isEqualTo(VALUES);
    assertThat(set.config().of(B).byName()).containsOnlyKeys("retention-age");
    TopicConfig left = set.apply(new ChannelDeleted(A)).config();
    assertThat(left.of(A).isEmpty()).isTrue();
    assertThat(left.of(B).isEmpty()).isFalse();
    assertThat(set.apply(TopicDeleted.INSTANCE).config()).isEqualTo(TopicConfig.NONE);
  }

  @Test
  void onlyALaterRecoveryChangesTheRecoveryTime() {
    TopicSpec spec = TopicSpec.of(1);
    TopicState state = live(Set.of(), false, spec).recoveredAt(50, spec);
    for (int round = 0; round < 200; round++) {
      for (Object sample : samples().values()) {
        if (sample instanceof TopicEvent event && !(event instanceof TopicEvent.TopicRecovered)) {
          state = state.apply(event);
        }
      }
    }
    assertThat(state.recoveredMillis()).isEqualTo(50);
    assertThat(state.recoveredAt(40, spec).recoveredMillis()).isEqualTo(50);
    assertThat(state.recoveredAt(40, spec).revision()).isGreaterThan(state.revision());
    assertThat(state.recoveredAt(60, spec).recoveredMillis()).isEqualTo(60);
  }

  @Test
  void everyEventIsApplied() {
    samples().values().stream()
        .filter(TopicEvent.class::isInstance)
        .forEach(event -> assertThat(TopicState.NONE.apply((TopicEvent) event)).isNotNull());
  }
}
