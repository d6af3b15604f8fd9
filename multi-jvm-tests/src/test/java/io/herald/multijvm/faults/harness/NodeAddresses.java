package io.herald.multijvm.faults.harness;

import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.FreePort;
import java.net.InetAddress;
import java.net.InetSocketAddress;

/** A node's listen addresses, which are stable across restarts. */
public record NodeAddresses(
    InetSocketAddress tcp,
    InetSocketAddress http,
    InetSocketAddress lookupTcp,
    InetSocketAddress lookupHttp,
    InetSocketAddress cluster) {
  /** Free ports of 127.0.0.1. */
  public static NodeAddresses onLoopback() {
    return onLoopback(FreePort.pairOnLoopback().getPort());
  }

  /** Free ports of 127.0.0.1, except for the cluster port. */
  public static NodeAddresses onLoopback(int clusterPort) {
    return new NodeAddresses(
        FreePort.onLoopback(),
        FreePort.onLoopback(),
        FreePort.onLoopback(),
        FreePort.onLoopback(),
        new InetSocketAddress(InetAddress.getLoopbackAddress(), clusterPort));
  }

  public LaunchOptions in(LaunchOptions options) {
    // From outside a node's network namespace, the tests would need its admin token.
    return (http.getAddress().isLoopbackAddress() ? options : options.with("--admin-open"))
        .with("--tcp-address", text(tcp))
        .with("--http-address", text(http))
        .with("--lookup-tcp-address", text(lookupTcp))
        .with("--lookup-http-address", text(lookupHttp))
        .with("--console-address", tcp.getAddress().getHostAddress() + ":0")
        .with("--broadcast-address", tcp.getAddress().getHostAddress())
        .withHerald("--cluster-secret", "only for these nodes")
        .withHerald("--cluster-address", text(cluster));
  }

  public static String text(InetSocketAddress address) {
    return address.getAddress().getHostAddress() + ":" + address.getPort();
  }
}
