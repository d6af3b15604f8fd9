package io.herald.tools.step;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.herald.testkit.CapturedLog;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Receipt;
import io.herald.tools.pipe.Step;
import io.herald.tools.pipe.Step.RejectedException;
import io.herald.tools.step.FieldSteps.DropStep;
import io.herald.tools.step.FieldSteps.KeepStep;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.ParameterException;

/** Each step as a user configures it. */
class StepsTest {
  private static final String JSON =
      "{\"level\":\"error\",\"n\":1.10,\"http\":{\"status\":500,\"path\":\"/\"},\"a.b\":null}";

  private static <T extends Step> T step(T step, String... options) throws Exception {
    PartOptions.commandLine(step).parseArgs(options);
    step.start();
    return step;
  }

  private static Item item(String body) {
    return new Item("orders", "id", 1_000_000_001L, 1, body.getBytes(UTF_8), Receipt.NONE);
  }

  private static String changed(Step step, String body) throws Exception {
    return step.apply(item(body)).orElseThrow().text();
  }

  @ParameterizedTest
  @CsvSource({
    "--field=level=error, true",
    "--field=level=info, false",
    "--field=level, true",
    "--field=missing, false",
    "--field=http.status=500, true",
    "--field=a.b, true",
    "--field-match=http.path=^/$, true",
    "--field-match=http.path=x, false",
    "--match=\"status\":5\\d\\d, true",
    "--match=(?i)ERROR, true",
    "--match=warn, false",
  })
  void filterPassesMatchingMessages(String option, boolean passes) throws Exception {
    assertThat(step(new FilterStep(), option).apply(item(JSON)).isPresent()).isEqualTo(passes);
    assertThat(step(new FilterStep(), option, "--not").apply(item(JSON)).isPresent())
        .isEqualTo(!passes);
  }

  @ParameterizedTest
  @ValueSource(strings = {"error", "(?i)ERROR", "^.*error$"})
  void filterMatchesAfterAMalformedCharacter(String regex) throws Exception {
    byte[] latin = "caf\u00e9 error".getBytes(ISO_8859_1);
    Item item = new Item("orders", "id", 1, 1, latin, Receipt.NONE);
    assertThat(step(new FilterStep(), "--match=" + regex).apply(item)).contains(item);
  }

  @Test
  void filterRequiresAllConditions() throws Exception {
    Step both = step(new FilterStep(), "--field=level=error", "--match=path");
    assertThat(both.apply(item(JSON))).isPresent();
    assertThat(both.apply(item("{\"level\":\"error\"}"))).isEmpty();
    assertThat(both.apply(item("no JSON, but a path"))).isEmpty();
  }

  @Test
  void wrongConditionsAreRejectedAtTheStart() {
    assertThatThrownBy(() -> step(new FilterStep())).isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> step(new FilterStep(), "--match=("))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> step(new FilterStep(), "--field-match=x"))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> step(new LimitStep(), "0"))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> step(new AddStep())).isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> step(new SampleStep(), "120%")).isInstanceOf(ParameterException.class);
  }

  @Test
  void fieldsAreKeptOrDroppedAndAllOthersStayAsTheyWere() throws Exception {
    assertThat(changed(step(new KeepStep(), "n", "http.status", "missing"), JSON))
        .isEqualTo("{\"n\":1.10,\"http\":{\"status\":500}}");
    assertThat(changed(step(new DropStep(), "level", "http.path", "a.b", "missing"), JSON))
        .isEqualTo("{\"n\":1.10,\"http\":{\"status\":500}}");
    assertThatThrownBy(() -> step(new KeepStep(), "n").apply(item("[1]")))
        .isInstanceOf(RejectedException.class);
  }

  @Test
  void aSampleHasTheRequestedSizeAndIsStableAcrossRedeliveries() throws Exception {
    Step tenth = step(new SampleStep(), "10%");
    long passed =
        IntStream.range(0, 10_000)
            .mapToObj(i -> new Item("t", "%016x".formatted(i), 0, 1, new byte[1], Receipt.NONE))
            .filter(
                item -> {
                  boolean passes = isPassed(tenth, item);
                  assertThat(isPassed(tenth, item)).isEqualTo(passes);
                  return passes;
                })
            .count();
    assertThat(passed).isCloseTo(1_000, within(150L));
  }

  private static boolean isPassed(Step step, Item item) {
    try {
      return step.apply(item).isPresent();
    } catch (RejectedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void aLimitDelaysExcessMessages() throws Exception {
    long start = System.nanoTime();
    LimitStep limit = step(new LimitStep(), "10");
    for (int i = 0; i < 30; i++) {
      assertThat(limit.apply(item("x"))).isPresent();
    }
    Duration due = Duration.ofSeconds(3);
    assertThat(limit.delay()).isBetween(due.minusNanos(System.nanoTime() - start), due);
  }

  @Test
  void topicsAreRenamed() throws Exception {
    assertThat(topic("copy.{topic}")).isEqualTo("copy.orders");
    assertThat(topic("logs.{level}.{http.status}")).isEqualTo("logs.error.500");
    assertThat(topic("{1}", "--match=(ord)ers")).isEqualTo("ord");
    assertThat(topic("{1}", "--match=ord")).isEqualTo("orders");
  }

  private static String topic(String... options) throws Exception {
    return step(new TopicStep(), options).apply(item(JSON)).orElseThrow().topic();
  }

  @Test
  void sourceFieldsAreAdded() throws Exception {
    Step add = step(new AddStep(), "--time", "--topic=from", "--field=site=b");
    assertThat(changed(add, "plain \"text\""))
        .isEqualTo(
            "{\"message\":\"plain \\\"text\\\"\",\"time\":\"1970-01-01T00:00:01.000000001Z\","
                + "\"from\":\"orders\",\"site\":\"b\"}");
    assertThat(changed(add, "{\"time\":1,\"site\":\"a\"}"))
        .isEqualTo("{\"time\":1,\"site\":\"a\",\"from\":\"orders\"}");
    Optional<Item> named = step(new AddStep(), "--host").apply(item("{}"));
    assertThat(named.orElseThrow().text()).startsWith("{\"host\":\"");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a,b", "a, b", "a,|b", "a|,|b", "/a,/b", "a,/b"})
  void commasSeparateFields(String words) throws Exception {
    String body = "{\"a\":1,\"b\":2,\"a,b\":3}";
    assertThat(changed(step(new DropStep(), words.split("\\|")), body)).isEqualTo("{\"a,b\":3}");
    assertThat(changed(step(new KeepStep(), words.split("\\|")), body))
        .isEqualTo("{\"a\":1,\"b\":2}");
    assertThat(changed(step(new KeepStep(), "/a,b"), body)).isEqualTo("{\"a,b\":3}");
  }

  @Test
  void otherListsAndOperatorsAreRejected() {
    for (String word : List.of("a b", "a;b", "user.{a,b}", "pass*", "“a”", "/a/*/b")) {
      assertThatThrownBy(() -> step(new DropStep(), word)).hasMessageContaining("/");
    }
    assertThatThrownBy(() -> step(new FilterStep(), "--field=level!=info"))
        .hasMessageContaining("'level!' must name one field");
    assertThatThrownBy(() -> step(new AddStep(), "--field=/a/b=x"))
        .hasMessageContaining("not a top-level field");
    assertThatThrownBy(() -> step(new TopicStep(), "all", "--match=orders,refunds"))
        .hasMessageContaining("separate alternatives with |");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      textBlock =
          """
          /password,card      # {"password":1,"card":2}
          /password, card     # {"card":2}
          /password;card      # {"password":1}
          /password /card     # {"password":1,"card":2}
          /pin,user.email     # {"user.email":1}
          /size[w,h]          # {"size[w,h]":1}
          /a,b,/c             # {"a,b":1,"c":2}
          """)
  void aPointerIsAListUnlessTheMessageHasThatKey(String word, String body) throws Exception {
    assertThat(changed(step(new DropStep(), word), body)).isEqualTo("{}");
    assertThat(changed(step(new KeepStep(), word), body)).isEqualTo(body);
  }

  @ParameterizedTest
  @ValueSource(strings = {"<a1@example.com>", "12,50", "retrying, attempt=3", "=x", "~x"})
  void aValueIsTakenAsWritten(String value) throws Exception {
    String body = changed(step(new AddStep(), "--field=a=" + value), "{}");
    assertThat(body).isEqualTo("{\"a\":\"" + value + "\"}");
    for (String option : List.of("--field=a=", "--field-match=a=")) {
      assertThat(step(new FilterStep(), option + value).apply(item(body))).isPresent();
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      value = {
        "--field=level=error,warn       # 1",
        "--field-match=level=error,warn # 1",
        "--field-match=level=info|warn  # 0",
        "--field-match=level=r{1,2}     # 0",
        "--field=level=warn             # 0"
      })
  void aListThatHasMatchedNothingGetsAdvice(String option, int warnings) throws Exception {
    try (CapturedLog log = CapturedLog.of(FilterStep.class)) {
      Step filter = step(new FilterStep(), option);
      var unused = filter.apply(item(JSON));
      filter.end();
      assertThat(log.lines())
          .filteredOn(line -> line.contains(option.split("=", 2)[1]))
          .hasSize(warnings);
    }
  }

  private static Item latin(String body) {
    return item("").withBody(body.getBytes(ISO_8859_1));
  }

  /** The second word is an overlong form of UTF-8, which Jackson would decode as ")". */
  @ParameterizedTest
  @ValueSource(strings = {"Köln", "À©"})
  void bytesThatAreNotUtf8AreNeverReplaced(String word) throws Exception {
    Step add = step(new AddStep(), "--field=site=a", "--field=n=2");
    Item object = latin("{\"city\":\"" + word + "\",\"n\":1}");
    assertThat(add.apply(object).orElseThrow().body())
        .asString(ISO_8859_1)
        .isEqualTo("{\"city\":\"" + word + "\",\"n\":1,\"site\":\"a\"}");
    Item wrapped = add.apply(latin(word + "\t")).orElseThrow();
    assertThat(wrapped.body())
        .asString(ISO_8859_1)
        .isEqualTo("{\"message\":\"" + word + "\\t\",\"site\":\"a\",\"n\":\"2\"}");
    assertThat(step(new FilterStep(), "--field=site=a").apply(wrapped)).contains(wrapped);
    Step city = step(new FilterStep(), "--field=city=" + word);
    for (Step step : List.of(step(new DropStep(), "n"), step(new KeepStep(), "city"), city)) {
      assertThatThrownBy(() -> step.apply(object))
          .isInstanceOf(RejectedException.class)
          .hasMessageContaining("--encoding");
    }
  }
}
