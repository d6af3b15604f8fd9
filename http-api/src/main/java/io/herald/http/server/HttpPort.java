package io.herald.http.server;

import io.herald.cluster.node.Rejections.Port;
import io.herald.config.AuthSettings.Auth;
import io.herald.config.Settings;
import io.herald.config.TlsSettings.ClientAuthPolicy;
import io.herald.config.TlsSettings.Required;

/**
 * The HTTP ports of a node. A single rule, {@link #requirements}, derives each port's client
 * requirements from {@code --tls-…}, {@code --auth} and {@code --auth-http-address}. The test
 * resource {@code port-matrix.csv} shows the result for every combination.
 *
 * <p>The nsqd API is as open as it is in nsqd. Consumers look up topics without TLS, as with
 * nsqlookupd, but changes on that port require TLS if NSQ clients do. The console has no
 * compatibility constraints, so it is as restricted as the NSQ client port. Both ports accept HTTPS
 * as soon as the node has a certificate, so that clients can switch before TLS becomes required.
 */
public enum HttpPort {
  /** The nsqd API. */
  NSQD("--http-address", Port.HTTP),
  /** The nsqd API over TLS. */
  NSQD_TLS("--https-address", Port.HTTPS),
  /** The nsqlookupd API. */
  LOOKUP("--lookup-http-address", Port.LOOKUP_HTTP),
  /** The console and the nsqadmin API. */
  CONSOLE("--console-address", Port.CONSOLE);

  private static final String NO_CERTIFICATE = "--tls-cert is not set";
  private static final String NO_CONSOLE_AUTH =
      "NSQ clients must AUTH (--auth-http-address), but the console would allow"
          + " unauthenticated access; add --auth=token";

  private final String flag;
  private final Port label;

  HttpPort(String flag, Port label) {
    this.label = label;
    this.flag = flag;
  }

  /** How requests reach a port. */
  public enum Scheme {
    HTTP,
    HTTPS,
    /** HTTP and HTTPS on the same port. */
    HTTP_OR_HTTPS,
    /** HTTP and HTTPS on the same port, but changes require TLS. */
    HTTPS_TO_CHANGE,
    /** HTTP and HTTPS on the same port, but every request that needs credentials requires TLS. */
    HTTPS_TO_AUTHENTICATE,
    /** Plain HTTP; every request is rejected with the port of {@link #NSQD_TLS}. */
    HTTPS_ELSEWHERE,
    /** The port stays closed. */
    CLOSED;

    /** Whether the port accepts both protocols, and detects which one a client uses. */
    public boolean acceptsBoth() {
      return this == HTTP_OR_HTTPS || this == HTTPS_TO_CHANGE || this == HTTPS_TO_AUTHENTICATE;
    }

    public boolean acceptsTls() {
      return this == HTTPS || acceptsBoth();
    }
  }

  /**
   * A port's requirements for clients.
   *
   * @param certificate the certificate that a client must present in its TLS handshake
   * @param closedBecause an explanation for the operator; empty if the port is open
   */
  public record Requirements(
      Scheme scheme, ClientAuthPolicy certificate, Auth callers, String closedBecause) {

    /** Whether the port is opened at all. */
    public boolean isOpen() {
      return scheme != Scheme.CLOSED;
    }
  }

  /** The setting with the port's address. */
  public String flag() {
    return flag;
  }

  /** The label of the port's rejections. */
  public Port label() {
    return label;
  }

  /** The port's requirements under these settings. */
  public Requirements requirements(Settings settings) {
    Auth callers = settings.auth().auth();
    Scheme scheme = scheme(settings, callers);
    if (scheme == Scheme.CLOSED) {
      return closed(NO_CERTIFICATE);
    }
    ClientAuthPolicy certificate =
        scheme.acceptsTls() ? settings.tls().tlsClientAuthPolicy() : ClientAuthPolicy.NONE;
    boolean allowsAnonymous =
        callers == Auth.NONE && certificate != ClientAuthPolicy.REQUIRE_VERIFY;
    return this == CONSOLE && allowsAnonymous && settings.auth().hasServers()
        ? closed(NO_CONSOLE_AUTH)
        : new Requirements(scheme, certificate, callers, "");
  }

  private Scheme scheme(Settings settings, Auth callers) {
    Required required = settings.tls().tlsRequired();
    Scheme optional = settings.tls().isEnabled() ? Scheme.HTTP_OR_HTTPS : Scheme.HTTP;
    return switch (this) {
      case NSQD -> required == Required.TRUE ? Scheme.HTTPS_ELSEWHERE : Scheme.HTTP;
      case NSQD_TLS -> settings.tls().isEnabled() ? Scheme.HTTPS : Scheme.CLOSED;
      case LOOKUP -> {
        boolean isSecret = callers == Auth.TOKEN && required == Required.TRUE;
        if (callers == Auth.CERTIFICATE || isSecret) {
          yield Scheme.HTTPS_TO_AUTHENTICATE;
        }
        yield required == Required.FALSE ? optional : Scheme.HTTPS_TO_CHANGE;
      }
      case CONSOLE -> required == Required.FALSE ? optional : Scheme.HTTPS;
    };
  }

  private static Requirements closed(String because) {
    return new Requirements(Scheme.CLOSED, ClientAuthPolicy.NONE, Auth.NONE, because);
  }
}
