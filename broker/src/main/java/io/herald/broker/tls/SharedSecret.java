package io.herald.broker.tls;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigInteger;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPrivateKeySpec;
import java.security.spec.ECPublicKeySpec;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.crypto.ec.CustomNamedCurves;
import org.bouncycastle.crypto.generators.SCrypt;
import org.bouncycastle.math.ec.FixedPointCombMultiplier;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/**
 * Derives a key pair from a shared secret word:
 *
 * <pre>
 *   word, cluster name ─ scrypt ─► 48 bytes ─ FIPS 186-5, A.2.1 ─► private key on P-256 ─► certificate
 * </pre>
 *
 * <p>A server shows its public key to anybody, who can then try out words. So each try costs 16 MiB
 * and a tenth of a second, and the word should be a random one.
 *
 * <p>The certificate is valid for ever, because clocks may be wrong.
 */
public final class SharedSecret {
  private static final String SALT = "herald cluster secret";
  private static final int COST = 1 << 14;
  private static final int BLOCK = 8;
  private static final int ROUNDS = 2;
  private static final int SEED_BYTES = 48; // 128 bits more than the key, so that all are as likely

  private static final Date BEGIN = Date.from(Instant.EPOCH);
  private static final Date NEVER = Date.from(Instant.parse("9999-12-31T23:59:59Z"));

  private SharedSecret() {}

  /**
   * The same key for the same word and cluster name, on all machines.
   *
   * @param word empty for a publicly known key; then this is quick
   * @param cluster part of the salt, so that a table of guesses fits only clusters of one name;
   *     ignored without a word
   * @param name the certificate's common name
   */
  public static KeyMaterial.Identity identity(String word, String cluster, String name) {
    int cost = word.isEmpty() ? 2 : COST;
    byte[] salt = (word.isEmpty() ? SALT : SALT + ":" + cluster).getBytes(UTF_8);
    byte[] seed = SCrypt.generate(word.getBytes(UTF_8), salt, cost, BLOCK, ROUNDS, SEED_BYTES);
    try {
      KeyPair pair = keyPair(new BigInteger(1, seed));
      X500Name owner = new X500Name("CN=" + name);
      var certificate =
          new JcaX509v3CertificateBuilder(
                  owner, BigInteger.ONE, BEGIN, NEVER, owner, pair.getPublic())
              .build(new JcaContentSignerBuilder("SHA256withECDSA").build(pair.getPrivate()));
      return new KeyMaterial.Identity(
          List.of(new JcaX509CertificateConverter().getCertificate(certificate)),
          pair.getPrivate());
    } catch (GeneralSecurityException | OperatorCreationException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  private static KeyPair keyPair(BigInteger seed) throws GeneralSecurityException {
    var curve = CustomNamedCurves.getByName("P-256");
    BigInteger secret = seed.mod(curve.getN().subtract(BigInteger.ONE)).add(BigInteger.ONE);
    var open = new FixedPointCombMultiplier().multiply(curve.getG(), secret).normalize();
    AlgorithmParameters parameters = AlgorithmParameters.getInstance("EC");
    parameters.init(new ECGenParameterSpec("secp256r1")); // another name of P-256
    ECParameterSpec spec = parameters.getParameterSpec(ECParameterSpec.class);
    KeyFactory keys = KeyFactory.getInstance("EC");
    ECPoint point =
        new ECPoint(open.getAffineXCoord().toBigInteger(), open.getAffineYCoord().toBigInteger());
    return new KeyPair(
        keys.generatePublic(new ECPublicKeySpec(point, spec)),
        keys.generatePrivate(new ECPrivateKeySpec(secret, spec)));
  }
}
