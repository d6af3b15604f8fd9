package io.herald.multijvm.faults.harness;

import java.time.Duration;

/**
 * The traffic rules of a {@link FaultProxy}.
 *
 * @param delay the delay between each read and its write, which also reduces throughput
 * @param bytesPerSecond the rate limit for each direction of a connection; 0 = unlimited
 * @param pieceBytes the maximum size of the randomly sized writes; 0 = unlimited
 * @param toServer whether client data reaches the server
 * @param toClient whether server data reaches the client
 */
public record ProxyRules(
    Duration delay, long bytesPerSecond, int pieceBytes, boolean toServer, boolean toClient) {
  /** Passes all traffic unchanged. */
  public static final ProxyRules OPEN = new ProxyRules(Duration.ZERO, 0, 0, true, true);

  /** Silently blocks all traffic. */
  public static final ProxyRules SILENT = new ProxyRules(Duration.ZERO, 0, 0, false, false);

  public static ProxyRules delayed(Duration delay) {
    return new ProxyRules(delay, 0, 0, true, true);
  }

  public static ProxyRules slow(long bytesPerSecond) {
    return new ProxyRules(Duration.ZERO, bytesPerSecond, 0, true, true);
  }

  public static ProxyRules inPieces(int pieceBytes) {
    return new ProxyRules(Duration.ZERO, 0, pieceBytes, true, true);
  }

  /** Passes traffic in one direction only. */
  public static ProxyRules oneWay(boolean toServer) {
    return new ProxyRules(Duration.ZERO, 0, 0, toServer, !toServer);
  }
}
