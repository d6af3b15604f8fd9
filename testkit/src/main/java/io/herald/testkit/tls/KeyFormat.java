package io.herald.testkit.tls;

import java.io.IOException;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.interfaces.ECPrivateKey;
import java.util.Base64;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.sec.SECObjectIdentifiers;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;

/** The formats in which openssl and others write a private key to a PEM file. */
public enum KeyFormat {
  /** {@code PRIVATE KEY}, for any kind of key. */
  PKCS8,

  /** {@code RSA PRIVATE KEY}. */
  PKCS1,

  /** {@code EC PRIVATE KEY}. */
  SEC1,

  /**
   * SEC1 preceded by an {@code EC PARAMETERS} block, as written by {@code openssl ecparam -genkey}.
   */
  SEC1_WITH_PARAMETERS;

  /** The text of a PEM file. Throws IllegalArgumentException if the key is of another kind. */
  String pem(KeyPair pair) {
    PrivateKey key = pair.getPrivate();
    boolean curve = key instanceof ECPrivateKey;
    if (this != PKCS8 && curve != (this != PKCS1)) {
      throw new IllegalArgumentException(
          this + " cannot store a key of type " + key.getAlgorithm());
    }
    try {
      return switch (this) {
        case PKCS8 -> block("PRIVATE KEY", key.getEncoded());
        case PKCS1 ->
            block(
                "RSA PRIVATE KEY", PrivateKeyInfo.getInstance(key.getEncoded()).parsePrivateKey());
        case SEC1 -> block("EC PRIVATE KEY", sec1(pair));
        case SEC1_WITH_PARAMETERS ->
            block("EC PARAMETERS", SECObjectIdentifiers.secp256r1.getEncoded())
                + block("EC PRIVATE KEY", sec1(pair));
      };
    } catch (IOException e) {
      throw new IllegalStateException("cannot write a key of type " + key.getAlgorithm(), e);
    }
  }

  /**
   * Encodes a key in SEC1 format with the curve and the public key, as openssl does. The JDK's
   * encoding omits both.
   */
  private static ASN1Encodable sec1(KeyPair pair) {
    return new org.bouncycastle.asn1.sec.ECPrivateKey(
        256,
        ((ECPrivateKey) pair.getPrivate()).getS(),
        SubjectPublicKeyInfo.getInstance(pair.getPublic().getEncoded()).getPublicKeyData(),
        SECObjectIdentifiers.secp256r1);
  }

  private static String block(String type, ASN1Encodable object) throws IOException {
    return block(type, object.toASN1Primitive().getEncoded());
  }

  static String block(String type, byte[] der) {
    String lines = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
    return "-----BEGIN " + type + "-----\n" + lines + "\n-----END " + type + "-----\n";
  }
}
