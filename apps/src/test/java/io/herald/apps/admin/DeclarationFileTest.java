package io.herald.apps.admin;

import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DeclarationFileTest {
  private static String json(String yaml) throws IOException {
    return DeclarationFile.read("-", new ByteArrayInputStream(yaml.getBytes(UTF_16)))
        .toString()
        .replace('"', '\'');
  }

  private static String lines(int count, IntFunction<String> line) {
    return IntStream.rangeClosed(1, count).mapToObj(line).collect(Collectors.joining("\n"));
  }

  @Test
  void namesAndValuesStayAsTheyWereWritten() throws IOException {
    assertThat(json("0042: {channels: [no, 010, 1.10, null, 2026-01-01]}\r\nnull:"))
        .isEqualTo("{'0042':{'channels':['no','010','1.10','null','2026-01-01']},'null':null}");
    assertThat(json("a: {channels: {on: {dead-letter-topic: off, max-attempts: 010}}}"))
        .isEqualTo("{'a':{'channels':{'on':{'dead-letter-topic':'off','max-attempts':'010'}}}}");
  }

  @Test
  void switchesTakeTheWordsOfYaml() throws IOException {
    assertThat(json("a: {ordered: Yes, archive: off, ttl: ~, channels: {c: {skip: on}}}"))
        .isEqualTo(
            "{'a':{'ordered':true,'archive':false,'ttl':null,'channels':{'c':{'skip':true}}}}");
  }

  @Test
  void jsonMayBeIndentedWithTabs() throws IOException {
    assertThat(json("{\n\t\"a\":\t{\n\t\t\"ttl\":\"1h\"\n\t}\n}\n"))
        .isEqualTo("{'a':{'ttl':'1h'}}");
  }

  @Test
  void manyTopicsMayShareDefaults() throws IOException {
    String topics = lines(500, i -> "t" + i + ": {ttl: 2h, <<: *a}");
    assertThat(json("a: &a {ttl: 1h, partitions: 2}\n" + topics))
        .endsWith("'t500':{'ttl':'2h','partitions':'2'}}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "a: {ttl: !Ref age}    | line 1: the tag !Ref is not supported",
        "{[a, b]: {}}          | line 1: a name must be text",
        "{1: {}, '1': {}}      | line 1: found duplicate key 1",
        "a:\u00a0{ttl: 1h, b: c} | line 1 has a no-break space",
        "a: {order-by: 'json:a,b'} | line 1: 'a,b' must name one field",
        "cron: */5 * * * *     | put the cron expression in quotes",
        "cron: @daily          | put the cron expression in quotes",
        "a: {<<: b}            | line 1: << must be followed by a map",
        "a: &a {<<: *a}        | an alias contains itself",
        "''                    | must be a map of topic names"
      })
  void aMistakeIsNamed(String yaml, String problem) {
    assertThatIOException().isThrownBy(() -> json(yaml)).withMessageContaining(problem);
  }

  @Test
  void sizeAndNestingAreLimited() {
    String doubling = lines(18, i -> "a%d: &a%1$d [*a%d, *a%2$d]".formatted(i, i - 1));
    assertThatIOException()
        .isThrownBy(() -> json("a0: &a0 [x, x]\n" + doubling))
        .withMessageContaining("aliases expand to more than");
    assertThatIOException()
        .isThrownBy(() -> json("a: &a " + "x".repeat(20_000) + "\nb: [" + "*a,".repeat(900) + "]"))
        .withMessageContaining("aliases expand to more than");
    assertThatIOException().isThrownBy(() -> json("[".repeat(100))).withMessageContaining("20");
    assertThatIOException()
        .isThrownBy(() -> json("#".repeat(2 << 20)))
        .withMessage("standard input is larger than the limit of 2MiB");
  }
}
