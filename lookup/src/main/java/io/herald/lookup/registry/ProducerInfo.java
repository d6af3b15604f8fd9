package io.herald.lookup.registry;

import io.herald.config.Endpoint;

/**
 * An nsqd's self-description from IDENTIFY (nsqlookupd's PeerInfo), as returned by {@code /lookup}
 * and {@code /nodes}. Absent strings are empty.
 *
 * @param remoteAddress the source {@code host:port} of its connection; also its ID in {@code
 *     /debug}
 * @param version a semantic version, as nsqadmin expects
 */
public record ProducerInfo(
    String remoteAddress,
    String hostname,
    String broadcastAddress,
    int tcpPort,
    int httpPort,
    String version,
    String topologyZone,
    String topologyRegion) {

  /**
   * Whether a tombstone for {@code broadcast_address:http_port} applies to this producer. nsqadmin
   * writes brackets around IPv6 addresses, which nsqlookupd does not expect.
   */
  boolean isNode(String node) {
    return node.equals(broadcastAddress + ":" + httpPort)
        || node.equals(new Endpoint(broadcastAddress, httpPort).toString());
  }

  /** Identifies the nsqd to clients, regardless of which node it is connected to. */
  String clientAddress() {
    return broadcastAddress + ":" + tcpPort + ":" + httpPort;
  }
}
