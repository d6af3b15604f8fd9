package io.herald.http;

import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** A node certificate and its CA, as test files. */
final class Tls {
  final TestCertificates authority = TestCertificates.create("Test CA");
  private final Path directory;

  Tls(Path directory, KeyKind kind) {
    this.directory = directory;
    authority.writeCa(directory.resolve("ca.pem"));
    authority.issue("localhost", kind).writeTo(directory);
  }

  /** Flags for a node that uses the certificate. */
  String[] flags(String... others) {
    return Stream.concat(
            Stream.of(
                "--tls-cert=" + directory.resolve("cert.pem"),
                "--tls-key=" + directory.resolve("key.pem")),
            Stream.of(others))
        .toArray(String[]::new);
  }

  /** Flags for a node that requires client certificates from the same CA. */
  String[] mutualFlags(String... others) {
    return flags(
        Stream.concat(
                Stream.of(
                    "--tls-client-auth-policy=require-verify",
                    "--tls-root-ca-file=" + directory.resolve("ca.pem")),
                Stream.of(others))
            .toArray(String[]::new));
  }

  /** A client without a certificate. */
  HttpProbe probe(TestNode node, String... protocols) {
    return new HttpProbe(
        node.securePort(), new TlsSockets(authority.clientContext(), List.of(protocols)));
  }

  /** A client with a certificate. */
  HttpProbe probe(TestNode node, TestIdentity client) {
    return new HttpProbe(
        node.securePort(), new TlsSockets(authority.clientContext(client), List.of()));
  }

  TestIdentity client(String commonName) {
    return authority.issue(commonName, KeyKind.EC_P256);
  }
}
