package io.herald.broker.auth;

import io.herald.common.text.Tokens;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.HexFormat;

/**
 * Bearer tokens of 256 random bits. The callers file contains only their SHA-256 hashes. A slow
 * password hash would gain nothing, because 256 random bits cannot be guessed.
 */
public final class BearerToken {
  public static final String HASH_PREFIX = "sha256:";

  private static final int RANDOM_BYTES = 32;

  private BearerToken() {}

  public static String random() {
    byte[] bits = new byte[RANDOM_BYTES];
    String token;
    do { // three in 10,000 could pass for a name
      new SecureRandom().nextBytes(bits);
      token = Tokens.PREFIX + Base64.getUrlEncoder().withoutPadding().encodeToString(bits);
    } while (!Tokens.isRandomIn(token));
    return token;
  }

  /** Whether a secret looks like a token from {@link #random}, even a quoted and truncated one. */
  static boolean resembles(String secret) {
    return secret.replaceFirst("^\\W+", "").startsWith(Tokens.PREFIX);
  }

  /** The hash of a token as it appears in the file: {@code sha256:} and 64 hex digits. */
  public static String hashText(String token) {
    return HASH_PREFIX + HexFormat.of().formatHex(hash(token));
  }

  static byte[] hash(String token) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(token.getBytes(StandardCharsets.UTF_8));
    } catch (NoSuchAlgorithmException impossible) {
      throw new IllegalStateException("every JVM has SHA-256", impossible);
    }
  }

  /** Parses a hash. The error omits the text, which might be a token. */
  static byte[] parseHash(String text) {
    String digits = text.substring(HASH_PREFIX.length());
    if (!digits.matches("[0-9a-fA-F]{64}")) {
      throw new IllegalArgumentException("sha256: must be followed by 64 hex digits");
    }
    return HexFormat.of().parseHex(digits);
  }
}
