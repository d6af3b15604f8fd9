package io.herald.multijvm.model;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.apps.backup.OfflineTopic;
import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.ChannelHistory;
import io.herald.multijvm.faults.history.PointRule;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.persistence.backup.Point;
import io.herald.protocol.deadletter.DeadLetter;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Compares a directory that is at a point of a backup with the model. */
final class RestoredPoint {
  private static final List<String> DEAD_LETTER_SUFFIXES = List.of(".c.dead", ".d.dead", ".dead");

  private final Run run;
  private final Path directory;
  private final PointRule rule;

  RestoredPoint(Run run, Path directory, Point point) {
    this.run = run;
    this.directory = directory;
    // A site that has stayed frozen has not changed, so its final point must have its state now.
    boolean isCurrent =
        point.isFinal() && run.freezes.isStillFrozen(point.beganMillis(), point.beganMillis());
    long now = run.history.now();
    Call call =
        isCurrent
            ? run.history.between(now, now)
            : run.history.between(point.beganMillis(), point.endedMillis());
    this.rule = new PointRule(call, run.deployment.limits(), isCurrent);
  }

  /** {@code isDamaged} is whether the point says that the node could not read some records. */
  void check(boolean isDamaged) throws IOException {
    if (isDamaged && run.deployment.mayHaveHadDamage()) {
      return;
    }
    rule.check(
        !isDamaged || run.topics.stream().anyMatch(topic -> topic.mayHaveLostSegments),
        "is damaged");
    for (TopicHistory topic : run.topics) {
      List<DeadLetter> letters = new ArrayList<>();
      for (String suffix : DEAD_LETTER_SUFFIXES) {
        Optional<OfflineTopic> found = read(topic.name + suffix, isDamaged);
        letters.addAll(found.isPresent() ? found.get().deadLetters() : List.of());
      }
      check(topic, read(topic.name, isDamaged), letters);
    }
  }

  private Optional<OfflineTopic> read(String name, boolean isDamaged) throws IOException {
    Optional<OfflineTopic> found = OfflineTopic.find(directory, name);
    if (found.isPresent()) {
      List<String> problems = new ArrayList<>(found.get().incomplete);
      // A power cut can undo FINs whose messages have been removed. The node has that state too.
      if (run.topics.stream().noneMatch(topic -> topic.mayLoseStoredFins)) {
        problems.addAll(found.get().outdated);
      }
      rule.check(problems.isEmpty() || isDamaged, "is inconsistent: %s", problems);
      numbers(found.get().batches).forEach(n -> rule.checkStored(run.contents.get(n).message()));
    }
    return found;
  }

  private void check(TopicHistory topic, Optional<OfflineTopic> found, List<DeadLetter> letters)
      throws IOException {
    for (ChannelHistory channel : topic.channels) {
      boolean exists = found.isPresent() && found.get().has(channel.name);
      List<String> dead =
          letters.stream()
              .filter(letter -> letter.channel().equals(channel.name))
              .map(letter -> new String(letter.body(), ISO_8859_1))
              .toList();
      List<String> unfinished = exists ? found.get().unfinished(channel.name) : List.of();
      rule.checkChannel(channel, exists, numbers(unfinished), numbers(dead));
    }
    rule.checkHeld(topic, numbers(found.isPresent() ? found.get().unfinished("new") : List.of()));
  }

  private static Set<Long> numbers(List<String> texts) {
    return texts.stream()
        .flatMap(text -> Run.NUMBER.matcher(text).results())
        .map(found -> Long.valueOf(found.group(1)))
        .collect(Collectors.toSet());
  }
}
