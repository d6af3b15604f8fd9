package io.herald.tools.step;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.nimbusds.jose.CompressionAlgorithm;
import com.nimbusds.jose.EncryptionMethod;
import com.nimbusds.jose.JWEAlgorithm;
import com.nimbusds.jose.JWEHeader;
import com.nimbusds.jose.JWEObject;
import com.nimbusds.jose.Payload;
import com.nimbusds.jose.crypto.AESEncrypter;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.JWK;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.OctetSequenceKey;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jose.jwk.gen.OctetSequenceKeyGenerator;
import io.herald.testkit.tls.KeyFormat;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Receipt;
import io.herald.tools.pipe.Step;
import io.herald.tools.pipe.Step.RejectedException;
import io.herald.tools.step.CodingSteps.DecodeStep;
import io.herald.tools.step.CodingSteps.EncodeStep;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CodingTest {
  private static final String TEXT = "Live long and prosper. ".repeat(100);

  @TempDir private Path directory;

  private static Item item(byte[] body) {
    return new Item("t", "id", 0, 1, body, Receipt.NONE);
  }

  private static byte[] apply(Step step, byte[] body, String... options) throws Exception {
    PartOptions.commandLine(step).parseArgs(options);
    step.start();
    return step.apply(item(body)).orElseThrow().body();
  }

  private static byte[] encode(byte[] body, String... options) throws Exception {
    return apply(new EncodeStep(), body, options);
  }

  private static byte[] decode(byte[] body, String... options) throws Exception {
    return apply(new DecodeStep(), body, options);
  }

  private String keys(String name, String text) throws IOException {
    return "--keys=" + Files.writeString(directory.resolve(name), text);
  }

  @ParameterizedTest
  @ValueSource(strings = {"gzip", "zstd", "base64"})
  void whatWasPackedIsUnpackedUpToTheLimit(String coding) throws Exception {
    byte[] packed = encode(TEXT.getBytes(UTF_8), coding);
    assertThat(decode(packed, coding)).asString(UTF_8).isEqualTo(TEXT);
    assertThat(decode(packed, coding, "--max-bytes=2300")).hasSize(2_300);
    assertThatThrownBy(() -> decode(packed, coding, "--max-bytes=2299"))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("larger than --max-bytes=2299");
    assertThatThrownBy(() -> decode("{not packed}".getBytes(UTF_8), coding))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("cannot be decoded as " + coding);
  }

  @Test
  void aMessageThatTheFirstReleaseEncodedIsRead() throws Exception {
    String message =
        "eyJlbmMiOiJBMjU2R0NNIiwiYWxnIjoiQTEyOEtXIn0."
            + "wiRRcvowjD2J-hiNUwuNGAyAQpasmyZUhPuqK8BO-Hg0pFkhaud_rQ."
            + "jfOGkgG5bK3GvyCj."
            + "yH1ILJGxi_Ar1wPrpOgP_0gIe6_CgqZ413r3U5kjYUMNIAFV_KtcCRq9DEo."
            + "1f4Yg3bPs_66_nh-_Of29w";
    String key = keys("old.jwk", "{\"kty\":\"oct\",\"k\":\"GawgguFyGrWKav7AX4VKUg\"}");
    byte[] body = decode(message.getBytes(UTF_8), "jwe", key);
    assertThat(decode(decode(decode(body, "base64"), "gzip"), "zstd"))
        .asString(UTF_8)
        .isEqualTo("one");
  }

  /** The example of RFC 7516, A.3, written by others. */
  @Test
  void aMessageOfAnotherLibraryIsRead() throws Exception {
    String message =
        "eyJhbGciOiJBMTI4S1ciLCJlbmMiOiJBMTI4Q0JDLUhTMjU2In0."
            + "6KB707dM9YTIgHtLvtgWQ8mKwboJW3of9locizkDTHzBC2IlrT1oOQ."
            + "AxY8DCtDaGlsbGljb3RoZQ."
            + "KDlTtXchhZTGufMYmOYGS4HffxPSUrfmqCHXaI9wOGY."
            + "U0m_YmjN04DJvceFICbCVQ";
    String key = keys("rfc.jwk", "{\"kty\":\"oct\",\"k\":\"GawgguFyGrWKav7AX4VKUg\"}");
    assertThat(decode(message.getBytes(UTF_8), "jwe", key))
        .asString(UTF_8)
        .isEqualTo("Live long and prosper.");
  }

  @Test
  void keysAreChosenByTheirIdAndReadAgainWhenTheyWereChanged() throws Exception {
    JWK old = new OctetSequenceKeyGenerator(256).keyID("2025").generate();
    JWK now = new ECKeyGenerator(Curve.P_256).keyID("2026").generate();
    String both = keys("both", new JWKSet(List.of(old, now)).toString(false));
    String changing = keys("changing", new JWKSet(List.of(old)).toString(false));
    byte[] first = encode(TEXT.getBytes(UTF_8), "jwe", both);
    byte[] second = encode(TEXT.getBytes(UTF_8), "jwe", both, "--kid=2026");
    assertThat(JWEObject.parse(new String(second, UTF_8)).getHeader().getKeyID()).isEqualTo("2026");

    DecodeStep step = new DecodeStep();
    assertThat(apply(step, first, "jwe", changing)).asString(UTF_8).isEqualTo(TEXT);
    assertThatThrownBy(() -> step.apply(item(second)))
        .isInstanceOf(RejectedException.class)
        .hasMessageContaining("2026");
    keys("changing", new JWKSet(List.of(now)).toString(false));
    Files.setLastModifiedTime(directory.resolve("changing"), FileTime.fromMillis(1));
    assertThat(step.apply(item(second)).orElseThrow().text()).isEqualTo(TEXT);
  }

  @Test
  void pemFilesWorkToo() throws Exception {
    TestIdentity identity = TestCertificates.create("ca").issue("logs", KeyKind.RSA_2048);
    identity.writeCertificate(directory.resolve("public.pem"));
    identity.writeKey(directory.resolve("private.pem"), KeyFormat.PKCS8);
    byte[] secret =
        encode(TEXT.getBytes(UTF_8), "jwe", "--keys=" + directory.resolve("public.pem"));
    assertThat(decode(secret, "jwe", "--keys=" + directory.resolve("private.pem")))
        .asString(UTF_8)
        .isEqualTo(TEXT);
    secret[secret.length / 2] ^= 1;
    assertThatThrownBy(() -> decode(secret, "jwe", "--keys=" + directory.resolve("private.pem")))
        .isInstanceOf(RejectedException.class);
  }

  @Test
  void textThatIsCompressedWithinTheJweIsRejected() throws Exception {
    OctetSequenceKey key = new OctetSequenceKeyGenerator(128).generate();
    JWEObject bomb =
        new JWEObject(
            new JWEHeader.Builder(JWEAlgorithm.A128KW, EncryptionMethod.A128GCM)
                .compressionAlgorithm(CompressionAlgorithm.DEF)
                .build(),
            new Payload(new byte[1_000_000]));
    bomb.encrypt(new AESEncrypter(key));
    assertThatThrownBy(
            () -> decode(bomb.serialize().getBytes(UTF_8), "jwe", keys("k", key.toJSONString())))
        .hasMessageContaining("compression within a JWE");
  }

  @Test
  void keysThatCannotBeUsedStopTheStart() throws Exception {
    assertThatThrownBy(() -> decode(new byte[1], "jwe")).hasMessage("jwe needs --keys");
    String empty = keys("empty", "");
    assertThatThrownBy(() -> decode(new byte[1], "jwe", empty))
        .hasMessageContaining("contains no key");
    String old =
        keys("old", "-----BEGIN RSA PRIVATE KEY-----\nAAAA\n-----END RSA PRIVATE KEY-----");
    assertThatThrownBy(() -> decode(new byte[1], "jwe", old))
        .hasMessageContaining("KEY on line 1 is damaged");
    String curve = "{\"kty\":\"OKP\",\"crv\":\"X25519\",\"x\":\"" + "A".repeat(43) + "\"}";
    String unknown = keys("unknown", curve);
    assertThatThrownBy(() -> decode(new byte[1], "jwe", unknown))
        .hasMessageContaining("keys of type OKP are not supported");
  }
}
