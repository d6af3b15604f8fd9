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
 * Derives a key pair from a shared secret:
 *
 * <pre>
 *   secret, cluster name ─ scrypt ─► 48 bytes ─ FIPS 186-5, A.2.1 ─► private key on P-256 ─► certificate
 * </pre>
 *
 * <p>Any client can obtain a server's public key and then guess secrets offline. Each guess
 * therefore costs 16 MiB and a tenth of a second, and the secret should be random.
 *
 * <p>The certificate never expires, because clocks may be wrong.
 */
public final class SharedSecret {
  private static final String SALT = "herald cluster secret";
  private static final int COST = 1 << 14;
  private static final int BLOCK = 8;
  private static final int ROUNDS = 2;
  private static final int SEED_BYTES = 48; // 128 extra bits, for uniformly distributed keys

  private static final Date BEGIN = Date.from(Instant.EPOCH);
  private static final Date NEVER = Date.from(Instant.parse("9999-12-31T23:59:59Z"));

  private SharedSecret() {}

  /**
   * Derives the same key from the same secret and cluster name on every machine.
   *
   * @param secret the secret; empty for a publicly known key, which is fast to derive
   * @param cluster part of the salt, so that a precomputed table works for only one cluster name;
   *     ignored without a secret
   * @param name the certificate's common name
   */
  public static KeyMaterial.Identity identity(String secret, String cluster, String name) {
    int cost = secret.isEmpty() ? 2 : COST;
    byte[] salt = (secret.isEmpty() ? SALT : SALT + ":" + cluster).getBytes(UTF_8);
    byte[] seed = SCrypt.generate(secret.getBytes(UTF_8), salt, cost, BLOCK, ROUNDS, SEED_BYTES);
    try {
      KeyPair pair = keyPair(new BigInteger(1, seed));
      X500Name subject = new X500Name("CN=" + name);
      var certificate =
          new JcaX509v3CertificateBuilder(
                  subject, BigInteger.ONE, BEGIN, NEVER, subject, pair.getPublic())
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
    parameters.init(new ECGenParameterSpec("secp256r1")); // another name for P-256
    ECParameterSpec spec = parameters.getParameterSpec(ECParameterSpec.class);
    KeyFactory keys = KeyFactory.getInstance("EC");
    ECPoint point =
        new ECPoint(open.getAffineXCoord().toBigInteger(), open.getAffineYCoord().toBigInteger());
    return new KeyPair(
        keys.generatePublic(new ECPublicKeySpec(point, spec)),
        keys.generatePrivate(new ECPrivateKeySpec(secret, spec)));
  }
}
