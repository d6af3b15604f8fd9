package io.herald.lookup.announce;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.lookup.registry.Registration;
import io.herald.testkit.Seeds;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class RegistrationDiffTest {
  private static final int ALL = Integer.MAX_VALUE;

  private final RegistrationDiff diff = new RegistrationDiff();

  @Test
  void aTopicIsRegisteredSeparatelyOnlyIfItHasNoChannel() {
    add("bare");
    add("topic");
    add("topic", "a");
    add("topic", "b");
    assertThat(diff.next(ALL))
        .containsExactly("REGISTER bare", "REGISTER topic a", "REGISTER topic b");
    assertThat(diff.next(ALL)).isEmpty();
  }

  @Test
  void onlyWhatHasChangedIsSent() {
    add("topic", "a");
    add("topic", "b");
    diff.next(ALL);
    add("topic", "c");
    remove("topic", "a");
    assertThat(diff.next(ALL)).containsExactly("UNREGISTER topic a", "REGISTER topic c");
    remove("topic");
    assertThat(diff.next(ALL)).containsExactly("UNREGISTER topic");
    remove("topic", "b");
    remove("unknown");
    assertThat(diff.next(ALL)).isEmpty();
  }

  @Test
  void anEntryCreatedAndDeletedBetweenTwoCallsIsNotSent() {
    add("topic", "a");
    remove("topic");
    assertThat(diff.next(ALL)).isEmpty();
  }

  @Test
  void aNewConnectionReceivesTheFullCurrentState() {
    add("topic", "a");
    add("gone");
    diff.next(ALL);
    remove("gone");
    diff.disconnected();
    assertThat(diff.next(ALL)).containsExactly("REGISTER topic a");
  }

  @Test
  void commandsAreBatched() {
    for (int topic = 0; topic < 5; topic++) {
      add("topic" + topic);
    }
    assertThat(diff.next(2)).hasSize(2);
    assertThat(diff.next(2)).hasSize(2);
    assertThat(diff.next(2)).containsExactly("REGISTER topic4");
  }

  /** Applying the commands with nsqlookupd's rules yields the node's topics and channels. */
  @Test
  void theCommandsReproduceTheNodesState() {
    long seed = Seeds.first();
    Random random = new Random(seed);
    Map<String, Set<String>> node = new TreeMap<>();
    Map<String, Set<String>> lookupd = new TreeMap<>();
    for (int step = 0; step < 20_000; step++) {
      String topic = "t" + random.nextInt(4);
      String channel = random.nextInt(3) == 0 ? "" : "c" + random.nextInt(3);
      if (random.nextBoolean()) {
        add(topic, channel);
        register(node, topic, channel);
      } else {
        remove(topic, channel);
        unregister(node, topic, channel);
      }
      if (random.nextInt(20) == 0) {
        diff.disconnected();
        lookupd.clear();
      }
      diff.next(random.nextInt(3)).forEach(command -> obey(command, lookupd));
      if (random.nextInt(10) == 0) {
        diff.next(ALL).forEach(command -> obey(command, lookupd));
        assertThat(lookupd).as("seed %d, step %d", seed, step).isEqualTo(node);
      }
    }
  }

  private static void obey(String command, Map<String, Set<String>> rows) {
    String[] words = (command + " ").split(" ", -1);
    if (words[0].equals("REGISTER")) {
      register(rows, words[1], words[2]);
    } else {
      unregister(rows, words[1], words[2]);
    }
  }

  private static void register(Map<String, Set<String>> rows, String topic, String channel) {
    Set<String> channels = rows.computeIfAbsent(topic, any -> new TreeSet<>());
    if (!channel.isEmpty()) {
      channels.add(channel);
    }
  }

  private static void unregister(Map<String, Set<String>> rows, String topic, String channel) {
    if (channel.isEmpty()) {
      rows.remove(topic);
    } else if (rows.containsKey(topic)) {
      rows.get(topic).remove(channel);
    }
  }

  private void add(String topic) {
    add(topic, "");
  }

  private void add(String topic, String channel) {
    diff.add(new Registration(topic, channel));
  }

  private void remove(String topic) {
    remove(topic, "");
  }

  private void remove(String topic, String channel) {
    diff.remove(new Registration(topic, channel));
  }
}
