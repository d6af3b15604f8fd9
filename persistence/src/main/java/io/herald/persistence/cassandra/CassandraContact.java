package io.herald.persistence.cassandra;

import io.herald.common.net.Dialer;
import io.herald.config.Endpoint;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;

/**
 * How to reach Cassandra, and the credentials to use.
 *
 * @param addresses the contact points, as {@code host:port}
 * @param datacenter the data center whose nodes are used
 * @param username empty if Cassandra requires no login
 */
public record CassandraContact(
    List<String> addresses, String datacenter, String keyspace, String username, String password) {
  public CassandraContact {
    addresses = List.copyOf(addresses);
  }

  public String where() {
    return String.join(", ", addresses);
  }

  /** All addresses of all contact points; an unknown host name stays unresolved. */
  List<InetSocketAddress> socketAddresses() {
    List<InetSocketAddress> all = new ArrayList<>();
    for (String address : addresses) {
      Endpoint point = Endpoint.parse(address);
      try {
        all.addAll(Dialer.addresses(point.host(), point.port()));
      } catch (UnknownHostException unknown) {
        all.add(InetSocketAddress.createUnresolved(point.host(), point.port()));
      }
    }
    return all;
  }

  /** Never shows the password. */
  @Override
  public String toString() {
    return "Cassandra at " + where() + ", keyspace " + keyspace;
  }
}
