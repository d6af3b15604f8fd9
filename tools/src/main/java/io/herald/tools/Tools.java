package io.herald.tools;

import static io.herald.tools.pipe.PartOptions.require;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.herald.tools.Tool.Console;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.ServerOptions;
import io.herald.tools.pipe.Step;
import io.herald.tools.sink.FileOutput;
import io.herald.tools.sink.HttpOutput;
import io.herald.tools.sink.TopicOutput;
import io.herald.tools.source.BrokerOptions;
import io.herald.tools.source.TopicInput;
import java.io.InputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;

/** The NSQ utilities as {@code herald} subcommands, under their original names, and pubsub. */
public final class Tools {
  /** The class of {@code herald pubsub}, the only tool that the help lists. */
  public static final Class<?> PUBSUB = PubsubCommand.class;

  private static final List<String> NAMES =
      List.of(
          "pubsub",
          "nsq_tail",
          "nsq_stat",
          "to_nsq",
          "nsq_pubsub",
          "nsq_to_file",
          "nsq_to_http",
          "nsq_to_nsq");

  private final Console console;
  private final Function<Console, Tool> nsqStat;

  /**
   * Creates the tools.
   *
   * @param nsqVersion the NSQ release that the tools are compatible with
   * @param nsqStat creates {@code nsq_stat}, which sums statistics with the server's code
   */
  public Tools(
      InputStream in,
      PrintStream out,
      PrintStream err,
      String nsqVersion,
      Function<Console, Tool> nsqStat) {
    this.console = new Console(in, out, err, nsqVersion);
    this.nsqStat = nsqStat;
  }

  public static boolean isCalledBy(String... arguments) {
    return arguments.length > 0 && NAMES.contains(arguments[0]);
  }

  /** The names of all tools. */
  public static List<String> names() {
    return NAMES;
  }

  /** The tool with this name, which must be one that {@link #isCalledBy} accepts. */
  public CommandLine named(String name) {
    Tool tool =
        switch (name) {
          case "pubsub" -> new PubsubCommand(console, BrokerOptions.of(new ServerOptions()));
          case "nsq_tail" -> new TailCommand(console);
          case "nsq_stat" -> nsqStat.apply(console);
          case "to_nsq" -> new PublishCommand(console);
          case "nsq_pubsub" -> new PubsubCommand(console, new BrokerOptions());
          case "nsq_to_file" -> new ToFileCommand(console);
          case "nsq_to_http" -> new ToHttpCommand(console);
          case "nsq_to_nsq" -> new ToNsqCommand(console);
          default -> throw new IllegalArgumentException("unknown tool: " + name);
        };
    CommandLine command =
        PartOptions.commandLine(tool).setOverwrittenOptionsAllowed(true); // as Go does
    command.getCommandSpec().name(name).usageMessage().hidden(tool.isOriginal());
    return command;
  }

  /**
   * Normalizes a tool's flags to picocli's form, {@code --topic=x}. Go programs also accept {@code
   * -topic=x}, {@code --topic x} and {@code -gzip=false}, and a value may start with a dash.
   * Unknown flags are left unchanged.
   */
  public static String[] spelledOut(CommandLine tool, String... arguments) {
    Map<String, OptionSpec> options = tool.getCommandSpec().optionsMap();
    List<String> spelled = new ArrayList<>();
    for (int i = 0; i < arguments.length; i++) {
      String[] parts = arguments[i].replaceFirst("^--?", "").split("=", 2);
      String name = options.containsKey("--" + parts[0]) ? "--" + parts[0] : "-" + parts[0];
      OptionSpec option = arguments[i].startsWith("-") ? options.get(name) : null;
      if (option == null) {
        spelled.add(arguments[i]);
      } else if (option.arity().max() == 0) {
        if (parts.length == 1 || parts[1].matches("1|t|T|true|TRUE|True")) {
          spelled.add(name);
        }
      } else if (parts.length == 2) {
        spelled.add(name + "=" + parts[1]);
      } else if (i + 1 < arguments.length) {
        spelled.add(name + "=" + arguments[++i]);
      } else {
        spelled.add(name);
      }
    }
    return spelled.toArray(String[]::new);
  }

  /** {@code nsq_to_http}: {@code herald pipe from topic … to http …} under its NSQ name. */
  @Command(
      abbreviateSynopsis = true,
      name = "nsq_to_http",
      headerHeading =
          "Example:%n"
              + "  herald nsq_to_http --topic=greetings --post=http://127.0.0.1:8080/ \\%n"
              + "    --nsqd-tcp-address=127.0.0.1:4150%n%n",
      description = "Send an HTTP request for each message in a topic.")
  private static final class ToHttpCommand extends Tool {
    @Mixin private final TopicInput input = new TopicInput("nsq_to_http");
    @Mixin private final HttpOutput output;

    ToHttpCommand(Console console) {
      super(console);
      output = new HttpOutput("nsq_to_http v" + console.nsqVersion());
    }

    @Override
    protected int run() throws InterruptedException {
      return PipeRun.run(console().err(), input, List.of(), output);
    }
  }

  /** {@code nsq_to_file}: {@code herald pipe from topic … to file …} under its NSQ name. */
  @Command(
      abbreviateSynopsis = true,
      name = "nsq_to_file",
      headerHeading =
          "Example:%n  herald nsq_to_file --topic=greetings --output-dir=."
              + " --nsqd-tcp-address=127.0.0.1:4150%n%n",
      description = "Write messages from topics to files, one per line.")
  private static final class ToFileCommand extends Tool {
    private static final Set<String> LOG_LEVELS = Set.of("debug", "info", "warn", "error", "fatal");

    @Mixin private final TopicInput input = new TopicInput("nsq_to_file");
    @Mixin private final FileOutput output = new FileOutput();

    @Option(
        names = {"--http-client-connect-timeout", "--http-client-request-timeout"},
        paramLabel = "DURATION",
        defaultValue = "5s",
        description = "Timeout for lookup requests (default: ${DEFAULT-VALUE}).")
    private Duration lookupTimeout;

    @Option(
        names = "--log-level",
        paramLabel = "LEVEL",
        defaultValue = "info",
        description = "debug, info, warn, error or fatal (default: ${DEFAULT-VALUE}).")
    private String logLevel;

    @Option(
        names = "--log-prefix",
        paramLabel = "TEXT",
        defaultValue = "[nsq_to_file] ",
        description = "Prefix of each log line (default: ${DEFAULT-VALUE}).")
    private String logPrefix;

    ToFileCommand(Console console) {
      super(console);
    }

    @Override
    protected int run() throws InterruptedException {
      require(!lookupTimeout.isZero(), "--http-client-request-timeout should be positive");
      configureLog();
      input.lookupTimeout(lookupTimeout);
      output.expect(input.topics());
      return PipeRun.run(console().err(), input, List.of(), output);
    }

    private void configureLog() {
      String word = logLevel.toLowerCase(Locale.ROOT);
      require(LOG_LEVELS.contains(word), "--log-level is invalid");
      System.setProperty("HERALD_LOG_PREFIX", logPrefix);
      if (LoggerFactory.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME) instanceof Logger root) {
        root.setLevel(word.equals("fatal") ? Level.OFF : Level.toLevel(word));
      }
    }
  }

  /** {@code nsq_to_nsq}: {@code herald pipe from topic … to topic …} under its NSQ name. */
  @Command(
      abbreviateSynopsis = true,
      name = "nsq_to_nsq",
      headerHeading =
          "Example:%n  herald nsq_to_nsq --topic=greetings --destination-topic=copies \\%n   "
              + " --nsqd-tcp-address=127.0.0.1:4150"
              + " --destination-nsqd-tcp-address=127.0.0.1:4150%n%n",
      description = "Copy topics to other brokers.")
  private static final class ToNsqCommand extends Tool {
    @Mixin private final TopicInput input = new TopicInput("nsq_to_nsq");
    @Mixin private final JsonRules rules = new JsonRules();

    @Option(
        names = "--destination-nsqd-tcp-address",
        paramLabel = "HOST:PORT",
        description = "TCP address of a destination broker (port 4150); repeatable.")
    private final List<String> brokers = new ArrayList<>();

    @Option(
        names = "--destination-lookupd-http-address",
        paramLabel = "HOST:PORT",
        description =
            "HTTP address of a Herald node or nsqlookupd"
                + " that lists the destination brokers (port 4161).")
    private final List<String> lookups = new ArrayList<>();

    @Option(
        names = "--destination-topic",
        paramLabel = "TOPIC",
        description = "Topic for all messages (default: the same as the source).")
    private String topic;

    @Option(
        names = "--producer-opt",
        paramLabel = "NAME,VALUE",
        description = BrokerOptions.SETTING_HELP)
    private final List<String> options = new ArrayList<>();

    @Option(
        names = {"--mode", "--status-every"},
        hidden = true,
        description = "Accepted and ignored; each message goes to the least busy broker.")
    private String ignored;

    ToNsqCommand(Console console) {
      super(console);
    }

    @Override
    protected int run() throws InterruptedException {
      require(!brokers.isEmpty() || !lookups.isEmpty(), "--destination-nsqd-tcp-address required");
      List<Step> steps = rules.isEmpty() ? List.of() : List.of(rules);
      String fixed = topic == null || topic.isEmpty() ? null : topic;
      TopicOutput output =
          new TopicOutput("nsq_to_nsq", BrokerOptions.of(brokers, lookups), fixed, options);
      return PipeRun.run(console().err(), input, steps, output);
    }
  }
}
