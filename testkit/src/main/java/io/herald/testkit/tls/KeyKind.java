package io.herald.testkit.tls;

import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;

/** The kinds of keys that test certificates can have. */
public enum KeyKind {
  /** RSA with 2048 bits. */
  RSA_2048("SHA256withRSA"),

  /** RSA with MD5 signatures, which Java rejects. */
  RSA_MD5("MD5withRSA"),

  /** Elliptic curve P-256, also called prime256v1 and secp256r1. */
  EC_P256("SHA256withECDSA");

  private final String signature;

  KeyKind(String signature) {
    this.signature = signature;
  }

  /** The algorithm that a key of this kind signs with. */
  String signature() {
    return signature;
  }

  KeyPair generate() {
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance(this == EC_P256 ? "EC" : "RSA");
      generator.initialize(this == EC_P256 ? 256 : 2048);
      return generator.generateKeyPair();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK cannot create a key of type " + this, e);
    }
  }
}
