package io.herald.tools;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.MergedInput;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.source.FilesInput;
import io.herald.tools.step.FilterStep;
import io.herald.tools.step.LimitStep;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;

class PipeTextTest {
  private static PipeText parse(String line) {
    CommandLine command = PartOptions.commandLine(new PipeCommand(System.err));
    return PipeText.parse(command, Words.of(line));
  }

  @Test
  void aPipeHasInputsStepsAndAnOutput() {
    PipeText pipe =
        parse("from files 'a b/*.log' then filter --match='x y' then limit 5 to stdout");
    assertThat(pipe.input()).isInstanceOf(FilesInput.class);
    assertThat(pipe.steps()).hasExactlyElementsOfTypes(FilterStep.class, LimitStep.class);
    assertThat(parse("from topic a --rank=1 from files b --rank=2 from stdin to stdout").input())
        .isInstanceOf(MergedInput.class);
  }

  /** The route names a pipe's default positions file, so two pipes with one would lose lines. */
  @Test
  void theRouteDependsOnTheStepsAndTheDestination() {
    assertThat(route("from files a --close-idle=1s to null"))
        .isEqualTo(route("from files a to null"));
    assertThat(route("from files a then drop b to null"))
        .isNotEqualTo(route("from files a to null"));
    assertThat(route("from files a to topic -s hq")).contains("http://hq:4151");
    assertThat(route("from files a to tar --output-dir=b"))
        .contains(System.getProperty("user.dir"));
  }

  private String route(String text) {
    return PipeText.route(Words.of(text), parse(text).output()).toString();
  }

  @Test
  void errorsNameTheProblem() {
    assertThatThrownBy(() -> parse("from nothing to stdout"))
        .isInstanceOf(ParameterException.class)
        .hasMessageContaining("'from' must be followed by one of: topic, files, stdin, syslog");
    assertThatThrownBy(() -> parse("from files to stdout")).hasMessageContaining("PATTERN");
    assertThatThrownBy(() -> parse("from stdin then limit 1"))
        .isInstanceOf(ParameterException.class)
        .hasMessageContaining("'to' must be followed by one of: stdout, file");
    assertThatThrownBy(() -> parse("from stdin to elasticsearch --ulr=http://search:9200"))
        .hasMessage("elasticsearch: unknown option --ulr=http://search:9200");
    assertThatThrownBy(() -> parse("from stdin then limit 1 from stdin to stdout"))
        .hasMessageContaining("but found: from");
    for (String output :
        List.of(
            "kafka --bootstrap-server=a:1 --key=a,b",
            "metrics --count=n --label=a=x,b=y",
            "metrics --count=a,b")) { // a reload must notice these before it stops the old pipe
      assertThatThrownBy(() -> parse("from stdin to " + output).check())
          .hasMessageContaining(" one ");
    }
    assertThatThrownBy(parse("from topic --topic-pattern=a,b to null")::check)
        .hasMessageContaining("separate alternatives with |");
    assertThatCode(parse("from topic --topic-pattern='a{1,2}' to null")::check)
        .doesNotThrowAnyException();
  }

  /** Fails for a new part with TLS options until it has a line here. */
  @Test
  void aPartWithoutTlsRejectsEachOfItsTlsOptions() {
    Map<String, String> plain =
        Map.of(
            "from topic", "from topic t --server=http://a OPTION to null",
            "from syslog", "from syslog --tcp=:1 OPTION to null",
            "to topic", "from stdin to topic t --server=http://a OPTION",
            "to http", "from stdin to http --post=http://a OPTION",
            "to elasticsearch", "from stdin to elasticsearch --url=http://a OPTION",
            "to otlp", "from stdin to otlp --url=http://a OPTION",
            "to syslog", "from stdin to syslog --tcp=a:1 OPTION");
    for (var parts : List.of(PipeText.INPUTS, PipeText.OUTPUTS)) {
      for (var each : parts) {
        CommandLine part = PartOptions.commandLine(each.get());
        String name = (each.get() instanceof Input ? "from " : "to ") + part.getCommandName();
        for (String option : part.getCommandSpec().optionsMap().keySet()) {
          if (option.startsWith("--tls-")) {
            assertThat(plain).containsKey(name);
            assertThatThrownBy(
                    parse(plain.get(name).replace("OPTION", option + "=f"))::check,
                    "%s %s",
                    name,
                    option)
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("--tls");
          }
        }
      }
    }
    String kafka =
        "from stdin to kafka --bootstrap-server=a:1 --kafka-opt=ssl.truststore.location=f";
    assertThatThrownBy(parse(kafka)::check).hasMessageEndingWith("security.protocol with SSL");
    assertThatCode(parse(kafka + " --kafka-opt=security.protocol=SASL_SSL")::check)
        .doesNotThrowAnyException();
  }

  @Test
  void theHelpNamesAllParts() {
    String help =
        PartOptions.commandLine(new PipeCommand(System.err))
            .setUsageHelpWidth(100)
            .getUsageMessage();
    for (var parts : List.of(PipeText.INPUTS, PipeText.STEPS, PipeText.OUTPUTS)) {
      String names =
          parts.stream()
              .map(each -> PartOptions.commandLine(each.get()).getCommandName())
              .collect(Collectors.joining(", "));
      assertThat(help.replaceAll(",\n +", ", ")).contains("  " + names + "\n");
    }
  }

  @Test
  void eachPartExplainsItself() {
    assertThat(PipeText.help(Words.of("from files --help")))
        .contains("herald pipe … from files", "--positions=FILE");
    assertThat(PipeText.help(Words.of("from stdin then limit --help"))).contains("RATE");
    assertThat(PipeText.help(Words.of("from stdin to --help"))).contains("stdout", "kafka", "null");
  }

  @Test
  void everySizeTakesAUnit() {
    List<OptionSpec> sizes =
        Stream.of(PipeText.INPUTS, PipeText.STEPS, PipeText.OUTPUTS)
            .flatMap(List::stream)
            .flatMap(
                each -> PartOptions.commandLine(each.get()).getCommandSpec().options().stream())
            .filter(option -> option.longestName().matches(".*-(bytes|size|buffer|line)"))
            .toList();
    assertThat(sizes)
        .hasSizeGreaterThan(5)
        .allSatisfy(
            option ->
                assertThat(option.converters()[0].convert("1MiB"))
                    .as(option.longestName())
                    .hasToString("1048576"));
    assertThatCode(() -> parse("from stdin --max-line=1MiB to file --rotate-size=100GiB"))
        .doesNotThrowAnyException();
    assertThatThrownBy(() -> parse("from stdin then decode gzip --max-bytes=4GiB to null"))
        .hasMessageEndingWith("'--max-bytes': must be less than 2GiB");
  }
}
