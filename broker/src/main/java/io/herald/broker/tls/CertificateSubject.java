package io.herald.broker.tls;

import java.security.cert.X509Certificate;
import java.util.Optional;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import javax.security.auth.x500.X500Principal;

/** The subject of a certificate, in forms that can be compared. */
public final class CertificateSubject {
  private CertificateSubject() {}

  /** The subject of the peer's certificate; empty if it presented none. */
  public static Optional<X500Principal> of(SSLSession session) {
    try {
      return session.getPeerCertificates()[0] instanceof X509Certificate own
          ? Optional.of(own.getSubjectX500Principal())
          : Optional.empty();
    } catch (SSLPeerUnverifiedException withoutCertificate) {
      return Optional.empty();
    }
  }

  /** The whole name in canonical form: letter case and extra spaces do not matter. */
  public static String distinguishedName(X500Principal subject) {
    return subject.getName(X500Principal.CANONICAL);
  }

  /** Canonicalizes a name such as {@code CN=orders,O=Acme}, or throws IllegalArgumentException. */
  public static String distinguishedName(String text) {
    return distinguishedName(new X500Principal(text));
  }

  /** The common name. If there are several, the last one in the certificate, as in Go. */
  public static Optional<String> commonName(X500Principal subject) {
    try {
      String name = null;
      for (Rdn part : new LdapName(subject.getName(X500Principal.RFC2253)).getRdns()) {
        Attribute common = part.toAttributes().get("CN");
        name = common != null && common.get() instanceof String text ? text : name;
      }
      return Optional.ofNullable(name);
    } catch (NamingException unreadable) {
      return Optional.empty();
    }
  }
}
