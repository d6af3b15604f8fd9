package io.herald.multijvm.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.config.RuntimeSettings;
import io.herald.http.route.ApiDescription;
import io.herald.protocol.command.CommandDecoder;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Fails when a new command, endpoint or setting is neither generated nor listed as irrelevant. */
class GeneratorTest {
  private static final String OF_EVERY_CONSUMER = "Consumer sends it on every connection";
  private static final String DIAGNOSTICS = "changes only diagnostics";

  /** What the generator leaves out, and why. */
  private static final Map<String, String> IRRELEVANT =
      Map.ofEntries(
          Map.entry("AUTH", "decides who may send a command, not what the command does"),
          Map.entry("IDENTIFY", OF_EVERY_CONSUMER),
          Map.entry("RDY", OF_EVERY_CONSUMER),
          Map.entry("NOP", "only answers heartbeats"),
          Map.entry("/config/{option}", "changes the log level or the external nsqlookupds"),
          Map.entry("/loglevel/set", DIAGNOSTICS),
          Map.entry("/debug/setblockrate", DIAGNOSTICS),
          Map.entry("/debug/freememory", DIAGNOSTICS),
          Map.entry("/message/trace/enable", "sets trace-one-in, which is generated"),
          Map.entry("/message/trace/disable", "sets trace-one-in, which is generated"),
          Map.entry("/import/declare", "combines a creation and a pause, which are generated"),
          Map.entry("/backup", "changes no messages; the simulation's follow step sends it"),
          Map.entry("/backup/stored", DIAGNOSTICS),
          Map.entry("/cluster/freeze", "the simulation's freeze step sends it"),
          Map.entry("/cluster/unfreeze", "the simulation's unfreeze step sends it"),
          Map.entry("/connection/close", "has the effect of a client that disconnects"),
          Map.entry("/topic/tombstone", "changes only the responses of /lookup"),
          Map.entry("/cluster/removal/cancel", "moves no messages by itself; see MembershipTest"),
          Map.entry("/cluster/drain", "stops a node gracefully, as the restart step does"));

  @Test
  void everyCommandEndpointAndSettingIsGeneratedOrIrrelevant() throws Exception {
    Set<String> surface = new TreeSet<>();
    for (Object word :
        Class.forName(CommandDecoder.class.getPackageName() + ".CommandLine$Word")
            .getEnumConstants()) {
      surface.add(word.toString());
    }
    for (ApiDescription port : List.of(ApiDescription.NSQD, ApiDescription.LOOKUP)) {
      for (Map.Entry<String, JsonNode> path : port.openApi(false).path("paths").properties()) {
        if (Stream.of("post", "put", "patch", "delete").anyMatch(path.getValue()::has)) {
          surface.add(path.getKey());
        }
      }
    }
    RuntimeSettings.TOPIC.all().forEach(each -> surface.add("/topic/config " + each.name()));
    RuntimeSettings.CHANNEL.all().forEach(each -> surface.add("/channel/config " + each.name()));

    surface.removeAll(generated());

    assertThat(surface).containsExactlyInAnyOrderElementsOf(IRRELEVANT.keySet());
  }

  /** The verbs of many scripts, their options with their verbs, and the consumers' answers. */
  private static Set<String> generated() {
    Set<String> words = new HashSet<>();
    for (long seed = 0; seed < 2000; seed++) {
      for (String line : Generator.script(seed, Store.ELASTIC, Set.of()).lines()) {
        for (Step step : Script.steps(line)) {
          words.addAll(List.of(step.verb(), step.text("poison")));
          step.options().keySet().forEach(name -> words.add(step.verb() + " " + name));
        }
      }
    }
    return words;
  }

  @Test
  void theSimulationsFixedSeedsCoverAllFeaturesButThoseOfRealClusters() {
    Set<String> missing =
        new TreeSet<>(Generator.FEATURES.stream().map(Generator.Feature::name).toList());
    LongStream.range(1, 65)
        .forEach(seed -> missing.removeAll(Generator.features(seed, Store.SIMULATED)));
    LongStream.range(6, 13)
        .forEach(seed -> missing.removeAll(Generator.features(seed, Store.SIMULATED_CLUSTER)));

    assertThat(missing).containsOnly("membership", "private-archives");
  }

  @Test
  void theSimulationsFixedSeedsCoverAllJobFeatures() {
    Set<String> missing =
        new TreeSet<>(JobFeatures.ALL.stream().map(Generator.Feature::name).toList());
    LongStream.range(1000, 1016)
        .forEach(seed -> missing.removeAll(Generator.features(seed, Store.SIMULATED)));

    assertThat(missing).isEmpty();
  }

  @Test
  void aNodeThatRejectsEverySeekHasNotBeenExercised() {
    Tally tally = new Tally();
    tally.count("/channel/seek", false);
    tally.assertExercised(Set.of());
    assertThatThrownBy(() -> tally.assertExercised(Set.of("/channel/seek")))
        .hasMessageContaining("/channel/seek 0/1");

    tally.count("/channel/seek", true);
    tally.assertExercised(Set.of("/channel/seek"));
  }

  @Test
  void aSeedAlwaysGivesTheSameScriptAndItsTextCanBePasted() {
    Script script = Generator.script(7, Store.REPLICATED, Set.of());

    assertThat(Script.parse(script.toString()))
        .isEqualTo(Generator.script(7, Store.REPLICATED, Set.of()))
        .isNotEqualTo(Generator.script(8, Store.REPLICATED, Set.of()));
  }

  @Test
  void aScriptShrinksToTheStepsThatMatter() {
    List<String> lines = new ArrayList<>(Generator.script(7, Store.EMBEDDED, Set.of()).lines());
    lines.add(5, "first");
    lines.add(20, "PUB a & second");

    Script shrunk =
        new Script(lines).shrink(each -> each.toString().matches("(?s).*first.*second.*"));

    assertThat(shrunk.lines()).containsExactly("first", "second");
  }
}
