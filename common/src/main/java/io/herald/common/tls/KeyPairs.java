package io.herald.common.tls;

import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;

/** Validates key pairs. */
public final class KeyPairs {
  private KeyPairs() {}

  /**
   * Checks with a test signature whether the keys match. The JDK would detect a mismatch only in
   * the first handshake, and would not report it as the cause.
   *
   * @throws GeneralSecurityException if this JVM cannot sign with this key type
   */
  public static boolean keysMatch(PublicKey publicKey, PrivateKey privateKey)
      throws GeneralSecurityException {
    if (!publicKey.getAlgorithm().equals(privateKey.getAlgorithm())) {
      return false;
    }
    byte[] anything = {1, 2, 3};
    Signature signature = Signature.getInstance(signatureOf(publicKey.getAlgorithm()));
    signature.initSign(privateKey);
    signature.update(anything);
    byte[] signed = signature.sign();
    signature.initVerify(publicKey);
    signature.update(anything);
    return signature.verify(signed);
  }

  private static String signatureOf(String keyAlgorithm) {
    return switch (keyAlgorithm) {
      case "RSA" -> "SHA256withRSA";
      case "EC" -> "SHA256withECDSA";
      default -> keyAlgorithm; // such as Ed25519, whose signature algorithm has the same name
    };
  }
}
