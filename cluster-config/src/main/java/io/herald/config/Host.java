package io.herald.config;

import io.herald.common.net.HostName;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.zip.CRC32;

/** Facts about this machine from which defaults are derived. */
public final class Host {
  private static final int NODE_IDS = 1024;

  private Host() {}

  /** The host name, which need not resolve. */
  public static String name() {
    return HostName.get();
  }

  /** nsqd's default node ID: CRC-32 of the MD5 of the host name, modulo 1024. */
  static int nodeId() {
    try {
      CRC32 crc = new CRC32();
      crc.update(MessageDigest.getInstance("MD5").digest(name().getBytes(StandardCharsets.UTF_8)));
      return (int) (crc.getValue() % NODE_IDS);
    } catch (NoSuchAlgorithmException impossible) {
      throw new AssertionError("every JDK has MD5", impossible);
    }
  }

  static int cores() {
    return Runtime.getRuntime().availableProcessors();
  }
}
