package io.herald.broker.tls;

import io.herald.common.concurrent.Failures;
import io.netty.handler.ssl.NotSslRecordException;
import java.nio.channels.ClosedChannelException;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertPathValidatorException.BasicReason;
import java.security.cert.CertificateExpiredException;
import java.util.Objects;

/** Describes why a client's TLS handshake failed, in terms that an operator can act on. */
public final class HandshakeFailure {
  private HandshakeFailure() {}

  public static String describe(Throwable failure) {
    return "TLS handshake failed: " + reason(failure);
  }

  private static String reason(Throwable failure) {
    Throwable first = Failures.root(failure); // wrappers add only class names
    String message =
        Objects.requireNonNullElse(first.getMessage(), first.getClass().getSimpleName());
    // Omit Netty's error text: it quotes the non-TLS input, which may be a message body.
    if (first instanceof NotSslRecordException || message.contains("SSL message")) {
      return "the client does not speak TLS";
    }
    if (first instanceof ClosedChannelException) {
      return "the client closed the connection";
    }
    if (first instanceof CertificateExpiredException) {
      return "the client's certificate has expired (" + message + ")";
    }
    if (first instanceof CertPathBuilderException) {
      return "the client's certificate is signed by a CA that is not in --tls-root-ca-file";
    }
    if (first instanceof CertPathValidatorException invalid
        && invalid.getReason() == BasicReason.ALGORITHM_CONSTRAINED) {
      return "the JVM considers the client's certificate or its CA too weak (" + message + ")";
    }
    if (message.contains("Empty client certificate chain")) {
      return "the client sent no certificate, but --tls-client-auth-policy requires one";
    }
    return message.matches(".*Received fatal alert: (.*certificate.*|unknown_ca)")
        ? "the client does not trust this node's certificate (" + message + ")"
        : message;
  }
}
