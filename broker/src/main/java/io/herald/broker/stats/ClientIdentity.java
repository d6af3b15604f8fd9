package io.herald.broker.stats;

import io.herald.common.text.Tokens;

/**
 * A client's description of itself (NSQ protocol, IDENTIFY).
 *
 * @param clientId the remote IP until the client sends an ID
 * @param hostname the remote IP until the client sends a hostname
 * @param userAgent such as {@code go-nsq/1.1.0}, or empty
 * @param sampleRate the percentage of messages to deliver; 0 = all
 * @param topologyZone where it runs, or empty
 * @param topologyRegion where it runs, or empty
 */
public record ClientIdentity(
    String clientId,
    String hostname,
    String userAgent,
    int sampleRate,
    String topologyZone,
    String topologyRegion) {

  /** Masks tokens, because statistics show these fields to other callers. */
  public ClientIdentity {
    clientId = Tokens.mask(clientId);
    hostname = Tokens.mask(hostname);
    userAgent = Tokens.mask(userAgent);
    topologyZone = Tokens.mask(topologyZone);
    topologyRegion = Tokens.mask(topologyRegion);
  }

  /** A client that has not sent IDENTIFY. */
  public static ClientIdentity unknown(String remoteIp) {
    return new ClientIdentity(remoteIp, remoteIp, "", 0, "", "");
  }

  /** The total number of characters in all fields. */
  public int length() {
    return clientId.length()
        + hostname.length()
        + userAgent.length()
        + topologyZone.length()
        + topologyRegion.length();
  }
}
