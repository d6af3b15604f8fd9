package io.herald.testkit.tls;

import static java.math.BigInteger.ONE;

import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.spec.RSAKeyGenParameterSpec;
import java.security.spec.RSAPrivateCrtKeySpec;
import java.security.spec.RSAPublicKeySpec;
import java.util.concurrent.atomic.AtomicInteger;

/** The kinds of keys that test certificates can have. */
public enum KeyKind {
  /** RSA with 2048 bits. */
  RSA_2048("SHA256withRSA"),

  /** RSA with MD5 signatures, which Java rejects. */
  RSA_MD5("MD5withRSA"),

  /** Elliptic curve P-256, also called prime256v1 and secp256r1. */
  EC_P256("SHA256withECDSA");

  /** {@code (48 + i) * 2^1018} plus the offset at index i is a prime of 1024 bits. */
  private static final int[] PRIME_OFFSETS = {
    1037, 45, 197, 2435, 1125, 1065, 287, 277, 309, 919, 55, 915, 1627, 7, 1875, 1117
  };

  private static final AtomicInteger RSA_KEYS = new AtomicInteger();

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
      if (this != EC_P256) {
        return nextRsaKeys();
      }
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(256);
      return generator.generateKeyPair();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK cannot create a key of type " + this, e);
    }
  }

  /** Combines two known primes, because a search takes seconds. Keys repeat after 64 calls. */
  private static KeyPair nextRsaKeys() throws GeneralSecurityException {
    int serial = RSA_KEYS.getAndIncrement();
    BigInteger p = prime(8 + serial % 8);
    BigInteger q = prime(serial / 8 % 8);
    BigInteger n = p.multiply(q);
    BigInteger e = RSAKeyGenParameterSpec.F4;
    BigInteger d = e.modInverse(p.subtract(ONE).multiply(q.subtract(ONE)));
    BigInteger dp = d.mod(p.subtract(ONE));
    BigInteger dq = d.mod(q.subtract(ONE));
    KeyFactory factory = KeyFactory.getInstance("RSA");
    return new KeyPair(
        factory.generatePublic(new RSAPublicKeySpec(n, e)),
        factory.generatePrivate(new RSAPrivateCrtKeySpec(n, e, d, p, q, dp, dq, q.modInverse(p))));
  }

  private static BigInteger prime(int i) {
    return BigInteger.valueOf(48L + i).shiftLeft(1018).add(BigInteger.valueOf(PRIME_OFFSETS[i]));
  }
}
