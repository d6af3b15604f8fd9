package io.herald.apps.admin;

import io.herald.broker.tls.KeyMaterial;
import io.herald.broker.tls.TlsFileException;
import io.herald.config.Endpoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The options of all commands that call a node over HTTP: credentials and TLS. */
final class CallerOptions {
  @Spec(Spec.Target.MIXEE)
  private CommandSpec spec;

  @ArgGroup(exclusive = true)
  private Token token;

  /** A token on the command line, or in a file. */
  private static final class Token {
    @Option(
        names = "--token",
        paramLabel = "TOKEN",
        description =
            "Access token, for nodes that require one. Other users of this machine can"
                + " see it; prefer --token-file.")
    private String text;

    @Option(
        names = "--token-file",
        paramLabel = "FILE",
        description = "A file that contains the access token.")
    private Path file;
  }

  @Option(names = "--tls", description = "Use HTTPS; implied by the options below.")
  private boolean tls;

  @Option(
      names = "--tls-root-ca-file",
      paramLabel = "FILE",
      description = "CA certificates to trust, in PEM (default: the JVM trust store).")
  private Path rootCaFile;

  @Option(
      names = "--tls-cert",
      paramLabel = "FILE",
      description = "The client certificate, in PEM, for nodes that require one.")
  private Path certificate;

  @Option(
      names = "--tls-key",
      paramLabel = "FILE",
      description = "The certificate's private key, in PEM.")
  private Path key;

  /** Creates a client for {@code host:port}; error messages name the given option. */
  NodeClient client(String option, String address) {
    return new NodeClient(option, endpoint(option, address), context(), token());
  }

  private Endpoint endpoint(String option, String address) {
    try {
      return Endpoint.parse(address);
    } catch (IllegalArgumentException wrong) {
      throw misuse(option + "=" + address + ": must be host:port", wrong);
    }
  }

  private Optional<String> token() {
    if (token == null) {
      return Optional.empty();
    }
    String secret = token.file == null ? token.text : read(token.file);
    if (!secret.matches("[!-~]+")) {
      throw misuse("the token must be printable ASCII without spaces", null);
    }
    return Optional.of(secret);
  }

  private String read(Path file) {
    try {
      return Files.readString(file).strip();
    } catch (IOException unreadable) {
      throw misuse(
          "--token-file: cannot read " + file + " (" + unreadable.getClass().getSimpleName() + ")",
          unreadable);
    }
  }

  private Optional<SSLContext> context() {
    if ((certificate == null) != (key == null)) {
      throw misuse("--tls-cert and --tls-key must be given together", null);
    }
    if (!tls && rootCaFile == null && certificate == null) {
      return Optional.empty();
    }
    try {
      // null selects the JVM trust store
      TrustManager[] trust = rootCaFile == null ? null : KeyMaterial.trustedCas(rootCaFile);
      if (certificate != null) {
        return Optional.of(KeyMaterial.context(certificate, key, trust));
      }
      return Optional.of(KeyMaterial.context(trust));
    } catch (TlsFileException unusable) {
      throw misuse(unusable.getMessage(), unusable);
    }
  }

  private ParameterException misuse(String problem, Throwable cause) {
    return new ParameterException(spec.commandLine(), problem, cause);
  }
}
