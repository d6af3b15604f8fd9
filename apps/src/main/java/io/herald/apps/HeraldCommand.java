package io.herald.apps;

import io.herald.apps.admin.ChannelCommand;
import io.herald.apps.admin.ClusterCommand;
import io.herald.apps.admin.ClusterRecoverCommand;
import io.herald.apps.admin.Confirmation;
import io.herald.apps.admin.ConnectionCommand;
import io.herald.apps.admin.DeadLettersCommand;
import io.herald.apps.admin.MessageCommand;
import io.herald.apps.admin.NsqStatCommand;
import io.herald.apps.admin.PublishCommand;
import io.herald.apps.admin.RedriveCommand;
import io.herald.apps.admin.ReplayCommand;
import io.herald.apps.admin.ScheduleCommand;
import io.herald.apps.admin.SearchCommand;
import io.herald.apps.admin.StatCommand;
import io.herald.apps.admin.StatusCommand;
import io.herald.apps.admin.TailCommand;
import io.herald.apps.admin.TokenCommand;
import io.herald.apps.admin.TopicCommand;
import io.herald.apps.admin.TraceCommand;
import io.herald.apps.api.NodeException;
import io.herald.apps.backup.BackupCommand;
import io.herald.apps.backup.ImportCommand;
import io.herald.apps.backup.RestoreCommand;
import io.herald.apps.backup.VerifyCommand;
import io.herald.apps.cassandra.CassandraCommand;
import io.herald.apps.server.ConfigCommand;
import io.herald.apps.server.LocalClusterCommand;
import io.herald.apps.server.SchemaCommand;
import io.herald.apps.server.StartCommand;
import io.herald.apps.server.StartScreen;
import io.herald.common.text.NameSuggestion;
import io.herald.common.text.Printable;
import io.herald.common.text.Terminal;
import io.herald.config.HeraldVersion;
import io.herald.config.Program;
import io.herald.config.Secrets;
import io.herald.config.SettingException;
import io.herald.config.SettingsHelp;
import io.herald.node.RunningNode;
import io.herald.tools.PipeCommand;
import io.herald.tools.Tools;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.ServerOptions;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * {@code herald} and its subcommands. Picocli only selects the subcommand; flags that are settings
 * are parsed and documented by {@code io.herald.config}.
 */
@Command(
    name = "herald",
    header = "Herald: an NSQ-compatible message broker that stores every message on disk.",
    customSynopsis = {"herald [--server=URL] <command> [options]", "       herald help <command>"},
    footer = {
      "",
      "Try it:",
      "  herald start                      in one terminal",
      "  herald publish greetings hello    in another",
      "  herald tail greetings",
      "",
      "Commands call http://127.0.0.1:4151 unless you set --server or HERALD_SERVER.",
      "NSQ clients and tools work unchanged: nsqd is port 4150, nsqlookupd is 4161.",
      "herald start --help-all lists all settings. In a source checkout,",
      "./herald bench --help explains how to compare brokers under load.",
    })
public final class HeraldCommand implements Runnable {
  /** Exit code for an invalid command line or setting. */
  static final int USAGE_ERROR = 2;

  /** Exit code when a node rejects a request or does not respond. */
  private static final int FAILED = 1;

  private static final int USAGE_WIDTH = 80;

  /** Picocli's message for a NAME=VALUE option without "=": the option, its form and the value. */
  private static final Pattern NOT_A_PAIR =
      Pattern.compile(
          "(?s)Value for option option '(.+?)'.*? \\((.+?)\\) should be in \\S+ format but was (.*)");

  /** The commands whose subcommands call a node. */
  private static final Set<String> GROUPS =
      Set.of("topic", "channel", "message", "schedule", "cluster");

  /** The commands that the launcher script runs itself, and only in a source checkout. */
  private static final Set<String> CHECKOUT_COMMANDS = Set.of("build", "release", "bench");

  /** Like {@code --help}, but lists all settings instead of the common ones. */
  private static final String FULL_HELP = "--help-all";

  /** Flags of {@code herald start} that picocli handles and that are not settings. */
  private static final List<String> NOT_SETTINGS =
      List.of("--help", FULL_HELP, "-help", "-h", "--version", "-version", "--");

  @Spec private CommandSpec spec;

  @Option(
      names = {"-V", "--version"},
      description = "Print the version.")
  private boolean version;

  private final PrintStream out;

  private HeraldCommand(PrintStream out) {
    this.out = out;
  }

  /**
   * Runs a command line and returns the exit code. Commands print names and errors that come from
   * clients and other servers, so all output is escaped here. Errors may quote a misplaced token,
   * so they are masked like the log.
   */
  static int run(
      RunningNode.Starter starter, PrintStream out, PrintStream err, String... arguments) {
    return execute(
        starter,
        Terminal.escaping(out),
        Terminal.escaping(err, Secrets::maskCredentials),
        commandFirst(arguments));
  }

  /** Moves options such as {@code --server} from before the command or subcommand to after it. */
  static String[] commandFirst(String... arguments) {
    List<String> command = new ArrayList<>();
    List<String> options = new ArrayList<>();
    int at = 0;
    while (at < arguments.length
        && (command.isEmpty() || (command.size() == 1 && GROUPS.contains(command.get(0))))) {
      String word = arguments[at++];
      if (word.equals("--tls") || ServerOptions.WITH_VALUE.contains(word.split("=", 2)[0])) {
        options.add(word);
        if (ServerOptions.WITH_VALUE.contains(word) && at < arguments.length) {
          options.add(arguments[at++]);
        }
      } else {
        command.add(word);
      }
    }
    command.addAll(options);
    command.addAll(List.of(arguments).subList(at, arguments.length));
    return command.toArray(String[]::new);
  }

  private static int execute(
      RunningNode.Starter starter, PrintStream out, PrintStream err, String... arguments) {
    List<String> words = List.of(arguments);
    if (!words.isEmpty() && words.get(0).equals("help")) {
      String[] asked = Arrays.copyOfRange(arguments, 1, words.size() + 1);
      asked[words.size() - 1] = "--help";
      return execute(starter, out, err, asked);
    }
    Optional<Program> program = program(words);
    if (program.isPresent()) {
      List<String> flags = words.subList(1, words.size());
      return Collections.disjoint(flags, NOT_SETTINGS)
          ? start(new StartCommand(starter, out, err), program.get(), flags, err)
          : explain(program.get(), flags, out);
    }
    if (!words.isEmpty() && CHECKOUT_COMMANDS.contains(words.get(0))) {
      err.println("herald: " + words.get(0) + " needs a checkout of Herald's sources");
      return FAILED;
    }
    Tools tools = new Tools(System.in, out, err, HeraldVersion.NSQ_VERSION, NsqStatCommand::new);
    if (Tools.isCalledBy(arguments)) { // load only the requested tool, to start quickly
      CommandLine tool = withHelp(tools.named(arguments[0]));
      CommandLine herald = new CommandLine(new HeraldCommand(out)).addSubcommand(tool);
      return run(herald, out, err, Tools.spelledOut(tool, arguments));
    }
    CommandLine herald = helpful(new HeraldCommand(out));
    return run(commands(starter, out, err, words).addTo(herald, words), out, err, arguments);
  }

  /** Builds the command line with all subcommands loaded, to be inspected rather than executed. */
  static CommandLine complete(PrintStream out) {
    CommandLine herald = helpful(new HeraldCommand(out));
    return configured(commands(Main.NODE, out, out, List.of()).addAllTo(herald));
  }

  /** Whether a command line runs a node, an nsqlookupd or an nsqadmin. */
  static boolean isServer(String... arguments) {
    return program(List.of(arguments)).isPresent();
  }

  /** Which server these arguments run; empty for other commands and for {@code start --help}. */
  private static Optional<Program> program(List<String> words) {
    if (words.isEmpty()) {
      return Optional.empty();
    }
    String command = words.get(0);
    if (command.equals("start") && Collections.disjoint(words, NOT_SETTINGS)) {
      return Optional.of(Program.HERALD);
    }
    // Program declares all settings, which would slow down the other commands.
    return command.startsWith("nsq") ? Program.named(command) : Optional.empty();
  }

  /** Prints the version or help for nsqd, nsqlookupd or nsqadmin mode. */
  private static int explain(Program program, List<String> flags, PrintStream out) {
    if (flags.contains("--version") || flags.contains("-version")) {
      out.println(StartScreen.versionLine(program));
      return 0;
    }
    out.println("Usage: " + program.word() + " [--flag=value ...]");
    out.println(
        switch (program) {
          case NSQLOOKUPD ->
              "Run only the lookup service, which nsqd instances register with."
                  + " It stores\nno messages.";
          case NSQADMIN -> "Run only the web console, for remote nsqd instances and Herald nodes.";
          default ->
              "Start a node; herald start --help-all lists all settings. With\n"
                  + "--lookupd-tcp-address, the node runs without"
                  + " its built-in lookup service and\nconsole.";
        });
    out.println();
    program.help().forEach(out::println);
    return 0;
  }

  private static int run(
      CommandLine herald, PrintStream out, PrintStream err, String... arguments) {
    configured(herald);
    herald.setOut(new PrintWriter(out, true, StandardCharsets.UTF_8));
    herald.setErr(new PrintWriter(err, true, StandardCharsets.UTF_8));
    herald.setParameterExceptionHandler((wrong, given) -> printError(err, misuse(wrong)));
    herald.setExecutionExceptionHandler(
        (failure, command, result) -> {
          if (failure instanceof SettingException) {
            return printError(err, failure.getMessage());
          }
          if (failure instanceof NodeException failed) {
            printError(err, failed.getMessage());
            return failed.exitCode();
          }
          failure.printStackTrace(err); // picocli would print the message unescaped
          return FAILED;
        });
    return herald.execute(spelledOut(arguments));
  }

  private static CommandLine configured(CommandLine herald) {
    CommandHelp.addTo(herald);
    return PartOptions.withValueTypes(herald).setPosixClusteredShortOptionsAllowed(false);
  }

  /** Runs {@code herald start} without picocli, to start faster. All its flags are settings. */
  private static int start(
      StartCommand start, Program program, List<String> flags, PrintStream err) {
    try {
      return start.run(program, flags);
    } catch (SettingException rejected) {
      return printError(err, rejected.getMessage());
    } catch (InterruptedException | RuntimeException failure) {
      failure.printStackTrace(err);
      return FAILED;
    }
  }

  /** Declares all subcommands; {@code words} is the command line. */
  private static Subcommands commands(
      RunningNode.Starter starter, PrintStream out, PrintStream err, List<String> words) {
    Subcommands commands = new Subcommands();
    addServerCommands(commands, starter, out, err, words);
    addTopicCommands(commands, out, err, words);
    addDataCommands(commands, out, err, words);
    commands.add("token", TokenCommand.class, () -> helpful(new TokenCommand(out, err)));
    commands.add("version", Version.class, () -> helpful(new Version(out)));
    Tools tools = new Tools(System.in, out, err, HeraldVersion.NSQ_VERSION, NsqStatCommand::new);
    Tools.names().forEach(name -> commands.addHidden(name, () -> withHelp(tools.named(name))));
    commands.add("pubsub", Tools.PUBSUB, () -> withHelp(tools.named("pubsub")));
    commands.add(
        "completion",
        CompletionCommand.class,
        () -> helpful(new CompletionCommand(out, () -> complete(out))));
    return commands;
  }

  private static void addServerCommands(
      Subcommands commands,
      RunningNode.Starter starter,
      PrintStream out,
      PrintStream err,
      List<String> words) {
    boolean isFullHelp = words.contains(FULL_HELP);
    commands.add(
        "start",
        StartCommand.class,
        () ->
            settings(
                "start [--supervise | --test]", isFullHelp, new StartCommand(starter, out, err)));
    commands.add(
        "config",
        ConfigCommand.class,
        () ->
            helpful(new ConfigCommand())
                .addSubcommand(
                    settings("config show", isFullHelp, new ConfigCommand.Show(out, err))));
    commands.add(
        "cluster",
        ClusterCommand.class,
        () ->
            remoteCommand(new ClusterCommand(out))
                .addSubcommand(remoteCommand(new ClusterRecoverCommand(out)))
                .addSubcommand(
                    helpful(new LocalClusterCommand(out, err))
                        .setUnmatchedOptionsArePositionalParams(true)));
  }

  private static void addTopicCommands(
      Subcommands commands, PrintStream out, PrintStream err, List<String> words) {
    Confirmation confirmation = Confirmation.atConsole();
    commands.add(
        "topic",
        TopicCommand.class,
        () -> remoteCommand(Subcommands.group(new TopicCommand(out, confirmation), words)));
    commands.add(
        "channel",
        ChannelCommand.class,
        () -> remoteCommand(Subcommands.group(new ChannelCommand(out, confirmation), words)));
    commands.add("schedule", ScheduleCommand.class, () -> remoteCommand(new ScheduleCommand(out)));
    commands.add("message", MessageCommand.class, () -> remoteCommand(new MessageCommand(out)));
    commands.add(
        "connection", ConnectionCommand.class, () -> remoteCommand(new ConnectionCommand(out)));
    commands.add("status", StatusCommand.class, () -> remoteCommand(new StatusCommand(out)));
    commands.add(
        "publish", PublishCommand.class, () -> remoteCommand(new PublishCommand(System.in, out)));
    commands.add("tail", TailCommand.class, () -> remoteCommand(new TailCommand(out, err)));
    commands.add("stat", StatCommand.class, () -> remoteCommand(new StatCommand(out)));
    commands.add(
        "dead-letters", DeadLettersCommand.class, () -> remoteCommand(new DeadLettersCommand(out)));
    commands.add("trace", TraceCommand.class, () -> remoteCommand(new TraceCommand(out)));
    commands.add("redrive", RedriveCommand.class, () -> remoteCommand(new RedriveCommand(out)));
    commands.add("replay", ReplayCommand.class, () -> remoteCommand(new ReplayCommand(out, err)));
    commands.add("search", SearchCommand.class, () -> remoteCommand(new SearchCommand(out)));
  }

  private static void addDataCommands(
      Subcommands commands, PrintStream out, PrintStream err, List<String> words) {
    boolean isFullHelp = words.contains(FULL_HELP);
    commands.add("verify", VerifyCommand.class, () -> helpful(new VerifyCommand(out, err)));
    commands.add("backup", BackupCommand.class, () -> remoteCommand(new BackupCommand(out, err)));
    commands.add("import", ImportCommand.class, () -> remoteCommand(new ImportCommand(out, err)));
    commands.add(
        "restore", RestoreCommand.class, () -> remoteCommand(new RestoreCommand(System.in, err)));
    commands.add(
        "pipe",
        PipeCommand.class,
        () ->
            withHelp(PartOptions.commandLine(new PipeCommand(err)))
                .setStopAtPositional(true)
                .setUnmatchedOptionsArePositionalParams(true));
    commands.add(
        "schema",
        SchemaCommand.class,
        () ->
            helpful(new SchemaCommand())
                .addSubcommand(
                    settings("schema apply", isFullHelp, new SchemaCommand.Apply(out, err)))
                .addSubcommand(settings("schema show", isFullHelp, new SchemaCommand.Show(out))));
    commands.add(
        "cassandra", CassandraCommand.class, () -> helpful(new CassandraCommand(out, err)));
  }

  /**
   * Replaces the other spellings of {@code --help}. Picocli must not know {@code -h}, because it
   * would parse {@code -http-address} as {@code -h} with a value and reject it.
   */
  private static String[] spelledOut(String... arguments) {
    String[] spelled = arguments.clone();
    for (int i = 0; i < spelled.length && !spelled[i].equals("--"); i++) {
      if (spelled[i].equals("-h") || spelled[i].equals(FULL_HELP)) {
        spelled[i] = "--help";
      }
    }
    return spelled;
  }

  @Override
  public void run() {
    if (version) {
      new Version(out).run();
    } else {
      spec.commandLine().usage(spec.commandLine().getOut());
    }
  }

  private static CommandLine helpful(Object command) {
    return withHelp(command instanceof CommandLine line ? line : new CommandLine(command));
  }

  private static CommandLine withHelp(CommandLine line) {
    line.getCommandSpec()
        .addOption(
            OptionSpec.builder("--help", "-help")
                .usageHelp(true)
                .description("Show this help (also -h).")
                .build());
    line.getCommandSpec().usageMessage().width(USAGE_WIDTH);
    line.getSubcommands().values().forEach(HeraldCommand::withHelp);
    return line;
  }

  /** A command that sends a request to a running node; its help lists the exit codes. */
  private static CommandLine remoteCommand(Object command) {
    CommandLine line = helpful(command);
    Map<String, String> endings = new LinkedHashMap<>();
    endings.put("0", "Success.");
    endings.put("1", "The node rejected the request or could not be reached; see standard error.");
    endings.put("2", "Invalid command line; no request was sent.");
    endings.put("3", "Incomplete: some nodes or topics are unavailable; see standard error.");
    Map<String, String> ofStatus = new LinkedHashMap<>(endings);
    ofStatus.put("4", "The output shows a problem.");
    Stream.concat(Stream.of(line), line.getSubcommands().values().stream())
        .forEach(
            each ->
                each.getCommandSpec()
                    .usageMessage()
                    .exitCodeListHeading("%nExit status:%n")
                    .exitCodeList(each.getCommandName().equals("status") ? ofStatus : endings));
    return line;
  }

  /** Creates a command that accepts node settings as flags, which picocli leaves unparsed. */
  private static CommandLine settings(String words, boolean isFullHelp, Object command) {
    CommandLine line = helpful(command).setUnmatchedOptionsArePositionalParams(true);
    line.getCommandSpec()
        .versionProvider(() -> new String[] {versionLine()})
        .addOption(
            OptionSpec.builder("--version", "-version")
                .versionHelp(true)
                .description("Print the version, as nsqd does.")
                .build())
        .usageMessage()
        .customSynopsis("herald " + words + " [--setting=value ...]");
    line.getHelpSectionMap()
        .put(
            UsageMessageSpec.SECTION_KEY_FOOTER,
            help -> {
              help.commandSpec().usageMessage().footer(settingsExplained(isFullHelp));
              return help.footer();
            });
    return line;
  }

  private static String[] settingsExplained(boolean isFullHelp) {
    return new String[] {
      "",
      "Each setting can be given as a flag (--tcp-address=:4150), as an environment",
      "variable (HERALD_TCP_ADDRESS=:4150), in the --config file",
      "(herald.tcp-address = \":4150\") or, if it is an nsqd setting, in the",
      "--nsqd-config file, in that order of precedence.",
      "herald config show prints the effective settings.",
      "",
      (isFullHelp ? SettingsHelp.lines() : SettingsHelp.commonLines())
          .stream().map(text -> text.replace("%", "%%")).collect(Collectors.joining("%n"))
    };
  }

  private static String versionLine() {
    return "herald v" + HeraldVersion.HERALD_VERSION + " (Java " + Runtime.version() + ")";
  }

  private static String misuse(ParameterException wrong) {
    if (wrong instanceof UnmatchedArgumentException unmatched) {
      return unknown(wrong.getCommandLine(), unmatched);
    }
    return NOT_A_PAIR.matcher(wrong.getMessage()).replaceFirst("$1 $3: must be $2");
  }

  private static String unknown(CommandLine command, UnmatchedArgumentException unmatched) {
    String given = String.join(" ", unmatched.getUnmatched());
    String first = unmatched.getUnmatched().get(0);
    boolean hasCommands = !command.getSubcommands().isEmpty();
    String extra = first.startsWith("-") ? "unknown option" : "unexpected argument";
    String what = hasCommands ? "unknown command or option" : extra;
    String option =
        first.replaceFirst("^-*", "--").replaceFirst("=.*", ""); // accept Go-style single dashes
    Set<String> options = command.getCommandSpec().optionsMap().keySet();
    String hint =
        NameSuggestion.near(first, command.getSubcommands().keySet())
            .or(() -> NameSuggestion.of(first, unmatched.getSuggestions()))
            .or(
                () ->
                    first.startsWith("-") ? NameSuggestion.near(option, options) : Optional.empty())
            .map(near -> "did you mean " + near + "?")
            .orElse(
                command.getCommandSpec().qualifiedName()
                    + " --help lists all "
                    + (hasCommands ? "commands" : "options"));
    return what + " '" + given + "': " + hint;
  }

  private static int printError(PrintStream err, String problem) {
    err.println("herald: " + Printable.of(problem));
    return USAGE_ERROR;
  }

  @Command(name = "version", description = "Print the version.")
  static final class Version implements Runnable {
    private final PrintStream out;

    Version(PrintStream out) {
      this.out = out;
    }

    @Override
    public void run() {
      out.println(versionLine());
    }
  }
}
