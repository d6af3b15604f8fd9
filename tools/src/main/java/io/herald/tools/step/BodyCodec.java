package io.herald.tools.step;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import com.nimbusds.jose.EncryptionMethod;
import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWEAlgorithm;
import com.nimbusds.jose.JWEEncrypter;
import com.nimbusds.jose.JWEHeader;
import com.nimbusds.jose.JWEObject;
import com.nimbusds.jose.Payload;
import com.nimbusds.jose.crypto.AESEncrypter;
import com.nimbusds.jose.crypto.ECDHEncrypter;
import com.nimbusds.jose.crypto.RSAEncrypter;
import com.nimbusds.jose.crypto.factories.DefaultJWEDecrypterFactory;
import com.nimbusds.jose.jwk.AsymmetricJWK;
import com.nimbusds.jose.jwk.JWK;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.OctetKeyPair;
import com.nimbusds.jose.jwk.OctetSequenceKey;
import io.herald.common.text.TextFile;
import io.herald.common.tls.PemFile;
import io.herald.tools.pipe.Step.RejectedException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.interfaces.RSAPublicKey;
import java.security.spec.RSAPublicKeySpec;
import java.text.ParseException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import javax.crypto.SecretKey;

/** Compresses, encodes or encrypts bodies. Each implementation is loaded only if a pipe uses it. */
interface BodyCodec {
  byte[] encode(byte[] body) throws IOException;

  /**
   * Restores a body.
   *
   * @param bytesMax the maximum decoded size; decoding stops as soon as it is exceeded
   * @throws IOException if the body is damaged or in another format
   */
  byte[] decode(byte[] body, int bytesMax) throws IOException, RejectedException;

  /** Reads the entire stream, unless it exceeds {@code bytesMax}. */
  static byte[] limited(InputStream in, int bytesMax) throws IOException, RejectedException {
    byte[] bytes = in.readNBytes(bytesMax);
    if (in.read() >= 0) {
      throw new RejectedException(
          "the decompressed message is larger than --max-bytes=" + bytesMax);
    }
    return bytes;
  }

  final class Gzip implements BodyCodec {
    @Override
    public byte[] encode(byte[] body) throws IOException {
      ByteArrayOutputStream packed = new ByteArrayOutputStream();
      try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
        out.write(body);
      }
      return packed.toByteArray();
    }

    @Override
    public byte[] decode(byte[] body, int bytesMax) throws IOException, RejectedException {
      try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(body))) {
        return limited(in, bytesMax);
      }
    }
  }

  final class Base64Text implements BodyCodec {
    @Override
    public byte[] encode(byte[] body) {
      return Base64.getEncoder().encode(body);
    }

    @Override
    public byte[] decode(byte[] body, int bytesMax) throws IOException, RejectedException {
      try {
        return limited(new ByteArrayInputStream(Base64.getDecoder().decode(body)), bytesMax);
      } catch (IllegalArgumentException e) {
        throw new IOException(e.getMessage(), e);
      }
    }
  }

  final class Zstandard implements BodyCodec {
    /**
     * Loads the native library up front, because a later failure would terminate the process.
     *
     * @throws IOException if loading fails, for example because /tmp is mounted noexec
     */
    Zstandard() throws IOException {
      try {
        Zstd.defaultCompressionLevel();
      } catch (LinkageError e) {
        throw new IOException(
            "zstd needs a directory for its native library, such as HERALD_JAVA_OPTS="
                + "-Djava.io.tmpdir=/var/tmp: "
                + e.getMessage(),
            e);
      }
    }

    @Override
    public byte[] encode(byte[] body) {
      return Zstd.compress(body);
    }

    @Override
    public byte[] decode(byte[] body, int bytesMax) throws IOException, RejectedException {
      try (InputStream in = new ZstdInputStreamNoFinalizer(new ByteArrayInputStream(body))) {
        return limited(in, bytesMax);
      }
    }
  }

  /**
   * The formats that {@code encode} and {@code decode} support: RFC 1952, 8878, 4648 (section 4)
   * and 7516.
   */
  enum Coding {
    GZIP,
    ZSTD,
    BASE64,
    JWE;

    /** {@code keys} and {@code kid} are for {@link #JWE}; without a kid, the first key is used. */
    BodyCodec codec(Path keys, String kid) throws IOException {
      if (this == JWE && keys == null) {
        throw new IOException("jwe needs --keys");
      }
      return switch (this) {
        case GZIP -> new Gzip();
        case ZSTD -> new Zstandard();
        case BASE64 -> new Base64Text();
        case JWE -> new Jwe(keys, kid);
      };
    }
  }

  /**
   * Encrypted messages in the compact form of RFC 7516, which has libraries in all major languages.
   * Each message has its own content key (A256GCM), which is wrapped with the configured key:
   *
   * <pre>
   *   AES key      A128KW, A192KW, A256KW depending on its length
   *   RSA key      RSA-OAEP-256
   *   EC key       ECDH-ES+A256KW
   * </pre>
   */
  final class Jwe implements BodyCodec {
    private final Path file;
    private final DefaultJWEDecrypterFactory decrypters = new DefaultJWEDecrypterFactory();
    private final String kid;
    private List<JweKey> keys;
    private FileTime readAt;
    private JWEEncrypter encrypter; // created lazily
    private JWEHeader header;

    Jwe(Path file, String kid) throws IOException {
      this.file = file;
      this.kid = kid;
      read();
      if (kid != null && keys.stream().noneMatch(key -> kid.equals(key.kid()))) {
        throw new IOException(file + " has no key with the ID " + kid);
      }
    }

    private void read() throws IOException {
      readAt = Files.getLastModifiedTime(file);
      keys = JweKey.read(file);
    }

    @Override
    public synchronized byte[] encode(byte[] body) throws IOException {
      try {
        if (encrypter == null) {
          prepare();
        }
        JWEObject object = new JWEObject(header, new Payload(body));
        object.encrypt(encrypter);
        return object.serialize().getBytes(US_ASCII);
      } catch (JOSEException e) {
        throw new IOException(e.getMessage(), e);
      }
    }

    private void prepare() throws IOException, JOSEException {
      JweKey chosen =
          keys.stream()
              .filter(key -> key.toEncrypt() != null && (kid == null || kid.equals(key.kid())))
              .findFirst()
              .orElseThrow(() -> new IOException(file + " has no key to encrypt with"));
      Key key = chosen.toEncrypt();
      JWEAlgorithm algorithm;
      if (key instanceof RSAPublicKey rsa) {
        algorithm = JWEAlgorithm.RSA_OAEP_256;
        encrypter = new RSAEncrypter(rsa);
      } else if (key instanceof ECPublicKey ec) {
        algorithm = JWEAlgorithm.ECDH_ES_A256KW;
        encrypter = new ECDHEncrypter(ec);
      } else {
        algorithm = JWEAlgorithm.parse("A" + 8 * key.getEncoded().length + "KW");
        encrypter = new AESEncrypter((SecretKey) key);
      }
      header =
          new JWEHeader.Builder(algorithm, EncryptionMethod.A256GCM).keyID(chosen.kid()).build();
    }

    @Override
    public byte[] decode(byte[] body, int bytesMax) throws IOException, RejectedException {
      if (body.length > 2L * bytesMax + 10_000) {
        throw new RejectedException("the message is larger than --max-bytes=" + bytesMax);
      }
      JWEObject object;
      try {
        object = JWEObject.parse(new String(body, US_ASCII).trim());
      } catch (ParseException e) {
        throw new IOException("it is not a JWE: " + e.getMessage(), e);
      }
      if (object.getHeader().getCompressionAlgorithm() != null) {
        throw new RejectedException(
            "compression within a JWE (zip) is not supported;"
                + " compress messages before you encrypt them");
      }
      return decrypted(object);
    }

    private byte[] decrypted(JWEObject object) throws IOException, RejectedException {
      String wanted = object.getHeader().getKeyID();
      List<JweKey> possible = possible(wanted);
      if (possible.isEmpty() && !Files.getLastModifiedTime(file).equals(readAt)) {
        read(); // the keys may have been rotated
        possible = possible(wanted);
      }
      if (possible.isEmpty()) {
        throw new RejectedException("no key in " + file + " has the ID " + wanted);
      }
      String problem = null;
      for (JweKey key : possible) {
        try {
          object.decrypt(decrypters.createJWEDecrypter(object.getHeader(), key.toDecrypt()));
          return object.getPayload().toBytes();
        } catch (JOSEException e) {
          problem = e.getMessage();
        }
      }
      throw new IOException(problem);
    }

    /** Keys without an ID, as in PEM files, match any ID. */
    private List<JweKey> possible(String wanted) {
      return keys.stream()
          .filter(key -> key.toDecrypt() != null)
          .filter(key -> wanted == null || key.kid() == null || wanted.equals(key.kid()))
          .toList();
    }

    /**
     * {@code kid} is null if the key has no ID; {@code toEncrypt} or {@code toDecrypt} is null if
     * the key cannot be used for that purpose.
     */
    private record JweKey(String kid, Key toEncrypt, Key toDecrypt) {
      /** Reads all keys of a file: a JWK, a JWK set, or PEM. */
      static List<JweKey> read(Path file) throws IOException {
        byte[] bytes = TextFile.bytes(file, TextFile.BYTES_MAX);
        String text = TextFile.decode(file.toString(), bytes).strip();
        List<JweKey> keys = new ArrayList<>();
        try {
          if (text.startsWith("{")) {
            List<JWK> all =
                text.contains("\"keys\"") ? JWKSet.parse(text).getKeys() : List.of(JWK.parse(text));
            for (JWK each : all) {
              keys.add(of(each));
            }
          } else {
            for (Key key : PemFile.parse(file.toString(), bytes).keys()) {
              keys.add(
                  key instanceof PrivateKey secret
                      ? new JweKey(null, publicKey(secret), secret)
                      : new JweKey(null, key, null));
            }
          }
        } catch (ParseException | JOSEException | GeneralSecurityException e) {
          throw new IOException(file + " contains an unusable key: " + e.getMessage(), e);
        }
        if (keys.isEmpty()) {
          throw new IOException(file + " contains no key, neither JWK nor PEM");
        }
        return keys;
      }

      private static JweKey of(JWK key) throws JOSEException {
        if (key instanceof AsymmetricJWK pair && !(key instanceof OctetKeyPair)) { // RSA or EC
          return new JweKey(key.getKeyID(), pair.toPublicKey(), pair.toPrivateKey());
        }
        if (key instanceof OctetSequenceKey secret) {
          Key aes = secret.toSecretKey("AES");
          return new JweKey(key.getKeyID(), aes, aes);
        }
        throw new JOSEException("keys of type " + key.getKeyType() + " are not supported");
      }

      /**
       * An RSA private key contains its public key; encrypting with an EC key requires the public
       * key itself.
       */
      private static Key publicKey(PrivateKey key) throws GeneralSecurityException {
        return key instanceof RSAPrivateCrtKey rsa
            ? KeyFactory.getInstance("RSA")
                .generatePublic(new RSAPublicKeySpec(rsa.getModulus(), rsa.getPublicExponent()))
            : null;
      }
    }
  }
}
