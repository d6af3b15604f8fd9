package io.herald.lookup.registry;

import io.herald.config.Endpoint;

/**
 * An nsqd as IDENTIFY described it (nsqlookupd's PeerInfo): what {@code /lookup} and {@code /nodes}
 * answer. Absent strings are empty.
 *
 * @param remoteAddress {@code host:port} its connection came from; also its id in {@code /debug}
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
   * Whether a tombstone for {@code broadcast_address:http_port} is meant for it. nsqadmin writes
   * brackets around IPv6 addresses, which nsqlookupd does not expect.
   */
  boolean isNode(String node) {
    return node.equals(broadcastAddress + ":" + httpPort)
        || node.equals(new Endpoint(broadcastAddress, httpPort).toString());
  }

  /** Identifies the nsqd for clients, whichever node it is connected to. */
  String clientAddress() {
    return broadcastAddress + ":" + tcpPort + ":" + httpPort;
  }
}
