package io.herald.apps.api;

import io.herald.apps.text.Human;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.tls.KeyMaterial;
import io.herald.broker.tls.TlsFileException;
import io.herald.client.Reloaded;
import io.herald.common.text.TimeText;
import io.herald.tools.pipe.ServerOptions;
import io.herald.tools.pipe.ServerOptions.Server;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The options of all commands that call a node over HTTP. */
public class HttpOptions {
  @Spec(Spec.Target.MIXEE)
  private CommandSpec spec;

  @Mixin private ServerOptions server;

  private NodeClient client;

  public final ServerOptions server() {
    return server;
  }

  /** The HTTP client for the node that the options name; created on first use. */
  public final NodeClient client() {
    if (client == null) {
      try {
        List<Server> nodes = server.servers();
        boolean isTls = nodes.stream().anyMatch(Server::isTls);
        if (!isTls && !server.token().isEmpty()) {
          server.requireNoTlsVariable();
        }
        client =
            new NodeClient(
                nodes, isTls ? Optional.of(reloadedContext()) : Optional.empty(), server.token());
      } catch (IllegalArgumentException | TlsFileException wrong) {
        throw new ParameterException(spec.commandLine(), wrong.getMessage(), wrong);
      }
    }
    return client;
  }

  /** A command such as {@code tail} may run while a certificate or CA is renewed. */
  private Reloaded<SSLContext> reloadedContext() throws TlsFileException {
    List<Path> files =
        Stream.of(server.rootCaFile(), server.certificate(), server.key())
            .flatMap(Optional::stream)
            .toList();
    Reloaded.Loader<SSLContext> loader =
        () -> {
          try {
            return context();
          } catch (TlsFileException unusable) {
            throw new IOException(unusable.getMessage(), unusable);
          }
        };
    return new Reloaded<>(context(), files, loader);
  }

  private SSLContext context() throws TlsFileException {
    Optional<Path> roots = server.rootCaFile();
    // null selects the JVM trust store
    TrustManager[] trust = roots.isEmpty() ? null : KeyMaterial.trustedCas(roots.get());
    Optional<Path> certificate = server.certificate();
    return certificate.isEmpty()
        ? KeyMaterial.context(trust)
        : KeyMaterial.context(certificate.get(), server.key().orElseThrow(), trust);
  }

  /** Rejects the token and TLS flags together with an option that contacts no node. */
  public final void requireNoSecurityFlags(String option) {
    try {
      server.requireNoSecurityFlags(option + " contacts none");
    } catch (IllegalArgumentException wrong) {
      throw new ParameterException(spec.commandLine(), wrong.getMessage(), wrong);
    }
  }

  /** Rejects the command line with this message unless the condition is true. */
  public final void require(boolean condition, String problem) {
    if (!condition) {
      throw new ParameterException(spec.commandLine(), problem);
    }
  }

  /**
   * Reads the time in an option, and shows on standard error which moment it is. This machine's
   * time zone applies, which may differ from the node's.
   */
  public final Instant time(String option, String text) {
    return time(option, text, "");
  }

  /** Prints a line on standard error. */
  public void warn(String text) {
    spec.commandLine().getErr().println("herald: " + text);
  }

  private Instant time(String option, String text, String otherForms) {
    ZonedDateTime now = ZonedDateTime.now(ZoneId.systemDefault()).truncatedTo(ChronoUnit.MICROS);
    Instant time;
    try {
      time = TimeText.parse(text, now);
    } catch (IllegalArgumentException wrong) {
      String hint = wrong instanceof TimeText.AmbiguousException ? "" : otherForms;
      throw new ParameterException(
          spec.commandLine(), option + "=" + text + ": " + wrong.getMessage() + hint, wrong);
    }
    Duration age = Duration.between(time, now);
    warn(
        "%s is %s (%s %s)"
            .formatted(
                option,
                DateTimeFormatter.ISO_OFFSET_DATE_TIME.format(time.atZone(now.getZone())),
                Human.duration(age.abs()),
                age.isNegative() ? "in the future" : "ago"));
    return time;
  }

  /** The last {@link #time} of a range, for the node; null if it is absent. */
  public final String rangeEnd(String option, String text) {
    return text == null ? null : SeekTarget.exactly(SeekTarget.rangeEnd(time(option, text), text));
  }

  /** A position in a topic for the node, with any {@link #time} resolved; null if it is absent. */
  public final String position(String option, String text) {
    boolean isTime = text != null && !text.matches("beginning|end|(offset|id|last):.*");
    return isTime ? time(option, text, "; or beginning, end, offset:N or id:ID").toString() : text;
  }
}
