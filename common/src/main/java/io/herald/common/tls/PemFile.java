package io.herald.common.tls;

import io.herald.common.text.TextFile;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.EncodedKeySpec;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.openssl.PEMKeyPair;
import org.bouncycastle.openssl.PEMParser;

/**
 * A PEM file: any number of certificates, public keys, and private keys in PKCS#8, PKCS#1 (RSA) or
 * SEC1 (EC) form. Other objects, such as OpenSSL's parameters, are ignored. The message of every
 * exception names the file and the cause.
 *
 * <p>The JDK and Bouncy Castle both skip a block whose BEGIN does not start a line, so this class
 * finds the blocks, and they decode them.
 */
public final class PemFile {
  /** A comment, which may hide a boundary, or a boundary, even with an editor's dashes. */
  private static final Pattern BOUNDARY =
      Pattern.compile("(?m)^\\h*+#.*|\\p{Pd}{1,5}(BEGIN|END)\\h([A-Z0-9 ]{1,40})\\p{Pd}{1,5}|\\R");

  private static final List<String> ALGORITHMS = List.of("RSA", "EC", "EdDSA", "RSASSA-PSS", "DSA");

  private record Block(String label, String content, int line) {
    boolean isCertificate() {
      return label.endsWith("CERTIFICATE") || label.equals("PKCS7");
    }

    byte[] der() {
      return Base64.getDecoder().decode(content.replaceAll("[\\s\\h]", ""));
    }
  }

  private final String name;
  private final List<Block> blocks = new ArrayList<>();

  private PemFile(String name) {
    this.name = name;
  }

  /** Reads a file of up to {@link TextFile#BYTES_MAX}. */
  public static PemFile read(Path file) throws IOException {
    return parse(file.toString(), TextFile.bytes(file, TextFile.BYTES_MAX));
  }

  /** Parses the content of a file. Messages call it {@code name}. */
  public static PemFile parse(String name, byte[] bytes) throws IOException {
    PemFile file = new PemFile(name);
    // Not strict, because OpenSSL writes names in Latin-1 between the blocks.
    file.split(new String(bytes, TextFile.encoding(bytes).charset()).replace("\uFEFF", ""));
    if (bytes.length > 1
        && bytes[0] == 0x30
        && (bytes[1] == (byte) 0x81 || bytes[1] == (byte) 0x82)) { // a DER sequence
      file.blocks.add(new Block("CERTIFICATE", Base64.getEncoder().encodeToString(bytes), 1));
    }
    return file;
  }

  private void split(String text) throws IOException {
    Block open = null;
    int start = 0;
    int line = 1;
    for (Matcher found = BOUNDARY.matcher(text); found.find(); ) {
      if (found.group(1) == null) {
        line += found.group().contains("#") ? 0 : 1;
      } else if (found.group(1).equals("BEGIN") && open == null) {
        open = new Block(found.group(2), "", line);
        start = found.end();
      } else if (open == null) {
        throw problem(new Block(found.group(2), "", line), "has no BEGIN line", null);
      } else if (found.group(1).equals("END") && found.group(2).equals(open.label)) {
        blocks.add(new Block(open.label, text.substring(start, found.start()), open.line));
        open = null;
      } else {
        break;
      }
    }
    if (open != null) {
      throw problem(open, "has no END line", null);
    }
  }

  /** The certificates, in the order of the file; at least one. */
  public List<X509Certificate> certificates() throws IOException {
    List<X509Certificate> found = new ArrayList<>();
    for (Block block : blocks) {
      if (block.isCertificate()) {
        found.addAll(certificates(block));
      }
    }
    if (found.isEmpty()) {
      throw new IOException(name + ": has no certificate");
    }
    return found;
  }

  /** The first private key. */
  public PrivateKey privateKey() throws IOException {
    for (Block block : blocks) {
      if (block.label.endsWith("PRIVATE KEY")) {
        return (PrivateKey) key(block);
      }
    }
    throw new IOException(name + ": has no private key");
  }

  /** The private and public keys, including those of certificates, in the order of the file. */
  public List<Key> keys() throws IOException {
    List<Key> found = new ArrayList<>();
    for (Block block : blocks) {
      if (block.isCertificate()) {
        certificates(block).forEach(certificate -> found.add(certificate.getPublicKey()));
      } else if (block.label.endsWith(" KEY")) {
        found.add(key(block));
      }
    }
    return found;
  }

  private List<X509Certificate> certificates(Block block) throws IOException {
    if (block.label.startsWith("TRUSTED")) { // its attributes may say that it is not trusted
      throw problem(block, "is not supported; convert it with openssl x509", null);
    }
    try {
      var in = new ByteArrayInputStream(block.der());
      var found = CertificateFactory.getInstance("X.509").generateCertificates(in);
      if (found.isEmpty()) {
        throw problem(block, "is empty", null);
      }
      return found.stream().map(X509Certificate.class::cast).toList();
    } catch (GeneralSecurityException | RuntimeException damaged) {
      throw problem(block, "is damaged, or in another format such as PKCS#12", damaged);
    }
  }

  private Key key(Block block) throws IOException {
    if (block.label.startsWith("ENCRYPTED") || block.content.contains(",ENCRYPTED")) {
      throw problem(block, "is encrypted; it must be stored without a passphrase", null);
    }
    try {
      return key(
          switch (block.label) {
            case "PRIVATE KEY" -> new PKCS8EncodedKeySpec(block.der());
            case "PUBLIC KEY" -> new X509EncodedKeySpec(block.der());
            default -> TraditionalKey.converted(block.label, block.der());
          });
    } catch (IOException | GeneralSecurityException | RuntimeException damaged) {
      throw problem(block, "is damaged, or of an unsupported type", damaged);
    } catch (NoClassDefFoundError absent) {
      throw problem(
          block,
          "needs org.bouncycastle:bcpkix-jdk18on; add it, or convert the key with"
              + " openssl pkcs8 -topk8 -nocrypt",
          absent);
    }
  }

  private static Key key(EncodedKeySpec spec) throws GeneralSecurityException {
    for (String algorithm : ALGORITHMS) {
      try {
        KeyFactory factory = KeyFactory.getInstance(algorithm);
        return spec instanceof PKCS8EncodedKeySpec
            ? factory.generatePrivate(spec)
            : factory.generatePublic(spec);
      } catch (InvalidKeySpecException otherAlgorithm) {
        continue; // the JDK does not tell the algorithm of an encoded key
      }
    }
    throw new InvalidKeySpecException("not one of " + ALGORITHMS);
  }

  private IOException problem(Block block, String problem, Throwable cause) {
    return new IOException(
        "%s: the %s on line %d %s".formatted(name, block.label, block.line, problem), cause);
  }

  /**
   * The forms that the JDK cannot decode. A separate class, because Bouncy Castle is optional for
   * the Java client: it has 10 MB, and its signed jars break applications that are shaded.
   */
  private static final class TraditionalKey {
    static EncodedKeySpec converted(String label, byte[] der) throws IOException {
      String pem =
          "-----BEGIN %1$s-----\n%2$s\n-----END %1$s-----\n"
              .formatted(label, Base64.getEncoder().encodeToString(der));
      try (PEMParser parser = new PEMParser(new StringReader(pem))) {
        Object key = parser.readObject();
        return key instanceof PEMKeyPair pair
            ? new PKCS8EncodedKeySpec(pair.getPrivateKeyInfo().getEncoded())
            : new X509EncodedKeySpec(SubjectPublicKeyInfo.getInstance(key).getEncoded());
      }
    }
  }
}
