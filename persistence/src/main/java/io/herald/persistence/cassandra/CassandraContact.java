package io.herald.persistence.cassandra;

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
    return addresses.stream().map(CassandraContact::socketAddress).toList();
  }

  private static InetSocketAddress socketAddress(String address) {
    int colon = address.lastIndexOf(':');
    String host = address.substring(0, colon).replaceAll("[\\[\\]]", "");
    return new InetSocketAddress(host, Integer.parseInt(address.substring(colon + 1)));
  }

  /** Never shows the password. */
  @Override
  public String toString() {
    return "Cassandra at " + where() + ", keyspace " + keyspace;
  }
}
