package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.tls.PemFile;
import java.io.IOException;
import java.security.Key;
import java.util.List;

/** A PEM file is rejected, or has the same keys after Windows has saved it. */
class PemFileFuzzTest extends FuzzTarget {
  private static final String CERTIFICATE =
      """
      -----BEGIN CERTIFICATE-----
      MIIBLDCB36ADAgECAhRKR6hV+t62ILTxaqJHv58ky4v9HTAFBgMrZXAwDDEKMAgG
      A1UEAwwBYTAeFw0yNzAxMDgxNDU1MjRaFw0yNzAxMDkxNDU1MjRaMAwxCjAIBgNV
      BAMMAWEwKjAFBgMrZXADIQDACdK5PaI38QnFC2XEPYBp2K2o1IzNtSyVEZgDWl7G
      HqNTMFEwHQYDVR0OBBYEFG7an7/fN9B2jeh93xVRCA252PRcMB8GA1UdIwQYMBaA
      FG7an7/fN9B2jeh93xVRCA252PRcMA8GA1UdEwEB/wQFMAMBAf8wBQYDK2VwA0EA
      /hmmlA8X+fm8VevBEveVkeVxKC+dTEI0HAQZ5bfERNnFJipNyfNbWUYBIUoY/4tK
      DT+fRfewCPEjEiDLj3waBQ==
      -----END CERTIFICATE-----
      """;

  private static final String KEY =
      """
      -----BEGIN PUBLIC KEY-----
      MCowBQYDK2VwAyEA3vNXHB91enhulXNT25ig+yvDtowZgrxoxSU6sLrhjAI=
      -----END PUBLIC KEY-----
      """;

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "subject=CN=a\n" + CERTIFICATE + KEY,
        "# -----BEGIN CERTIFICATE-----\n" + KEY.strip() + CERTIFICATE);
  }

  @Override
  protected int rounds() {
    return 300;
  }

  @Override
  protected boolean check(byte[] input) {
    List<Key> keys = keysIn(input);
    String text = new String(input, UTF_8);
    if (!text.contains("\uFFFD")) { // DER and UTF-16 are not UTF-8
      assertThat(keysIn(("\uFEFF" + text.replace("\n", "\r\n")).getBytes(UTF_8))).isEqualTo(keys);
    }
    return !keys.isEmpty();
  }

  private static List<Key> keysIn(byte[] file) {
    try {
      return PemFile.parse("a.pem", file).keys();
    } catch (IOException invalid) {
      assertThat(invalid).hasMessageStartingWith("a.pem: ");
      return List.of();
    }
  }
}
