package io.herald.persistence.cassandra;

import io.herald.config.Endpoint;
import java.net.InetSocketAddress;
import java.util.List;

/**
 * How to reach Cassandra, and the credentials to use.
 *
 * @param addresses the contact points, as {@code host:port}
 * @param datacenter the data center whose nodes are used
 * @param keyspace the keyspace of all of Herald's tables
 * @param username empty if Cassandra requires no login
 * @param password the user's password
 */
public record CassandraContact(
    List<String> addresses, String datacenter, String keyspace, String username, String password) {
  public CassandraContact {
    addresses = List.copyOf(addresses);
  }

  public String where() {
    return String.join(", ", addresses);
  }

  /** The resolved addresses; an unknown host name stays unresolved. */
  List<InetSocketAddress> socketAddresses() {
    return addresses.stream().map(Endpoint::parse).map(Endpoint::socketAddress).toList();
  }

  /** Never shows the password. */
  @Override
  public String toString() {
    return "Cassandra at " + where() + ", keyspace " + keyspace;
  }
}
