package io.herald.tools.pipe;

import static io.herald.tools.pipe.PartOptions.require;

import io.herald.client.ClientSettings;
import io.herald.client.Secret;
import io.herald.common.text.TextFile;
import io.herald.protocol.name.ServerAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Option;

/**
 * How all of Herald's own commands reach a node: its HTTP address, a token and TLS. A flag takes
 * precedence over its environment variable. The methods throw an IllegalArgumentException with a
 * message for the user if a value is invalid.
 */
public final class ServerOptions {
  /** The name under which a command includes these options. */
  public static final String MIXIN = "server";

  /** The flags that take a value; {@code --tls} is the only other one. */
  public static final List<String> WITH_VALUE =
      List.of(
          "-s",
          "--server",
          "--token",
          "--token-file",
          "--tls-root-ca-file",
          "--tls-cert",
          "--tls-key");

  private static final Pattern ADDRESS =
      Pattern.compile("(?i)(?:(https?)://)?(\\[[0-9a-f:.]+]|[\\w.-]*)(?::([0-9]{1,5}))?/?");

  /** A pipe component or tool that connects to a node. */
  public interface User {
    /** The options to add to its command line; empty for an NSQ tool, which keeps its flags. */
    Optional<ServerOptions> server();
  }

  /**
   * The HTTP port of a node.
   *
   * @param address the host and port
   */
  public record Server(HostPort address, boolean isTls) {
    /** The URL, without a path. */
    public String url() {
      return (isTls ? "https://" : "http://") + address;
    }
  }

  private static final class Flags {
    @Option(
        names = {"-s", "--server"},
        paramLabel = "URL",
        description =
            "The node's HTTP address: a URL, HOST or HOST:PORT. Separate several nodes with"
                + " commas. [HERALD_SERVER, or http://127.0.0.1:4151]")
    private String server;

    @Option(
        names = "--token",
        paramLabel = "TOKEN",
        description =
            "Access token. Other users of this machine can see it; prefer --token-file."
                + " [HERALD_TOKEN]")
    private String token;

    @Option(
        names = "--token-file",
        paramLabel = "FILE",
        description = "A file that contains the token. [HERALD_TOKEN_FILE]")
    private String tokenFile;

    @Option(
        names = "--tls",
        description =
            "Use TLS, and HTTPS for addresses without a scheme; implied by the options below.")
    private boolean tls;

    @Option(
        names = "--tls-root-ca-file",
        paramLabel = "FILE",
        description =
            "CA certificates to trust, in PEM. [HERALD_CLIENT_CA_FILE, or the JVM trust store]")
    private Path rootCaFile;

    @Option(
        names = "--tls-cert",
        paramLabel = "FILE",
        description = "The client certificate, in PEM. [HERALD_CLIENT_CERT]")
    private Path certificate;

    @Option(
        names = "--tls-key",
        paramLabel = "FILE",
        description = "The certificate's private key, in PEM. [HERALD_CLIENT_KEY]")
    private Path key;
  }

  @ArgGroup(exclusive = false, validate = false, heading = "%nConnection:%n", order = 90)
  private Flags flags = new Flags();

  private final Map<String, String> environment;
  private Flags outer = new Flags();
  private Secret token; // null until it is needed

  public ServerOptions() {
    this(System.getenv());
  }

  /** Takes the variables from this map instead of the process's environment. */
  public ServerOptions(Map<String, String> environment) {
    this.environment = environment;
  }

  /** Uses the flags of an enclosing command as defaults. */
  public void inherit(ServerOptions command) {
    outer = command.flags;
    token = null;
  }

  private <T> Optional<T> flag(Function<Flags, T> field) {
    return Optional.of(flags).map(field).or(() -> Optional.of(outer).map(field));
  }

  private Optional<String> variable(String name) {
    return Optional.ofNullable(environment.get(name))
        .map(TextFile::line)
        .filter(value -> !value.isEmpty());
  }

  /** Whether a server is named among the command's own flags. */
  public boolean isNamed() {
    return flags.server != null;
  }

  /** The nodes, in the order in which to try them; at least one. */
  public List<Server> servers() {
    Optional<String> flag = flag(it -> it.server);
    String text = flag.or(() -> variable("HERALD_SERVER")).orElse("127.0.0.1");
    String source = (flag.isPresent() ? "--server=" : "HERALD_SERVER=") + text;
    boolean isTls = hasTlsOption() || text.toLowerCase(Locale.ROOT).contains("https://");
    return Stream.of(text.split(",", -1)).map(each -> parse(each.strip(), isTls, source)).toList();
  }

  private boolean hasTlsOption() {
    return certificate().isPresent() || rootCaFile().isPresent() || flags.tls || outer.tls;
  }

  /** Whether connections to brokers need TLS, also those to an NSQ address. */
  public boolean isTls() {
    return hasTlsOption() || servers().stream().anyMatch(Server::isTls);
  }

  /**
   * Rejects the token and TLS flags of a command that does not connect to a node.
   *
   * @param reason completes the message
   */
  public void requireNoSecurityFlags(String reason) {
    boolean hasValue =
        Stream.of(flags.token, flags.tokenFile, flags.rootCaFile, flags.certificate, flags.key)
            .anyMatch(Objects::nonNull);
    require(
        !flags.tls && !hasValue,
        "the token and TLS options are for connections to a node, but " + reason);
  }

  private static Server parse(String text, boolean needsTls, String source) {
    String problem = source + ": must be an http:// or https:// URL without a path, or HOST[:PORT]";
    Matcher parts = ADDRESS.matcher(text);
    require(parts.matches() && (!parts.group(2).isEmpty() || parts.group(3) != null), problem);
    String scheme = parts.group(1);
    boolean isTls = scheme == null ? needsTls : scheme.equalsIgnoreCase("https");
    require(
        isTls || !needsTls,
        source
            + ": http:// cannot be combined with --tls, a CA file, a client certificate or an"
            + " https:// server; use https://");
    int standard = scheme == null ? (isTls ? 4152 : 4151) : (isTls ? 443 : 80);
    int port = parts.group(3) == null ? standard : Integer.parseInt(parts.group(3));
    require(port > 0 && port <= ServerAddress.PORT_MAX, problem);
    String host = parts.group(2).isEmpty() ? "127.0.0.1" : parts.group(2);
    return new Server(HostPort.parse(host + ":" + port), isTls);
  }

  /** The access token, which is also the secret for NSQ's AUTH; it may be {@link Secret#NONE}. */
  public Secret token() {
    if (token == null) { // a file such as /dev/stdin can be read only once
      token =
          token(flags.token, flags.tokenFile)
              .or(() -> token(outer.token, outer.tokenFile))
              .or(this::tokenInEnvironment)
              .map(
                  secret ->
                      secret.requiring(
                          text -> text.matches("[!-~]+"),
                          "the token must be printable ASCII without spaces"))
              .orElse(Secret.NONE);
    }
    return token;
  }

  /**
   * Call this before a token is sent without TLS. It fails if a variable suggests that the user
   * expects TLS. These variables cannot turn it on, because they may be meant for a node.
   */
  public void requireNoTlsVariable() {
    for (String name : List.of("HERALD_TLS", "HERALD_TLS_ROOT_CA_FILE", "HERALD_TLS_REQUIRED")) {
      require(
          variable(name).filter(value -> !value.matches("(?i)false|0")).isEmpty(),
          name
              + " does not apply to this command, which would send the token without TLS; set"
              + " HERALD_CLIENT_CA_FILE, use --tls, or unset "
              + name);
    }
  }

  private Optional<Secret> tokenInEnvironment() {
    Optional<String> text = variable("HERALD_TOKEN");
    Optional<String> file = variable("HERALD_TOKEN_FILE");
    require(
        text.isEmpty() || file.isEmpty(),
        "HERALD_TOKEN and HERALD_TOKEN_FILE are mutually exclusive");
    return text.map(Secret::of).or(() -> file.map(path -> read("HERALD_TOKEN_FILE", path)));
  }

  private static Optional<Secret> token(String text, String file) {
    require(text == null || file == null, "--token and --token-file are mutually exclusive");
    return file == null
        ? Optional.ofNullable(text).map(TextFile::line).map(Secret::of)
        : Optional.of(read("--token-file", file));
  }

  private static Secret read(String source, String file) {
    try {
      return Secret.inFile(Path.of(file));
    } catch (IllegalArgumentException unreadable) {
      throw new IllegalArgumentException(source + ": " + unreadable.getMessage(), unreadable);
    }
  }

  public Optional<Path> rootCaFile() {
    return flag(it -> it.rootCaFile).or(() -> variable("HERALD_CLIENT_CA_FILE").map(Path::of));
  }

  /** The client certificate; if there is one, there is also a {@link #key}. */
  public Optional<Path> certificate() {
    Optional<Path> file =
        flag(it -> it.certificate).or(() -> variable("HERALD_CLIENT_CERT").map(Path::of));
    require(
        file.isPresent() == key().isPresent(), "--tls-cert and --tls-key must be given together");
    return file;
  }

  public Optional<Path> key() {
    return flag(it -> it.key).or(() -> variable("HERALD_CLIENT_KEY").map(Path::of));
  }

  /** Adds the token and TLS to the settings of a producer or consumer. */
  public ClientSettings applyTo(ClientSettings settings) {
    ClientSettings all = settings.with(ClientSettings.AUTH_SECRET, token());
    if (!isTls()) {
      return all;
    }
    return all.with(ClientSettings.TLS_V1, true)
        .with(ClientSettings.TLS_ROOT_CA_FILE, rootCaFile())
        .with(ClientSettings.TLS_CERT, certificate())
        .with(ClientSettings.TLS_KEY, key());
  }
}
