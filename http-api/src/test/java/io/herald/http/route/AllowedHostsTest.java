package io.herald.http.route;

import static org.assertj.core.api.Assertions.assertThat;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.common.net.HostName;
import io.herald.config.Host;
import io.herald.config.Settings;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The host names that a browser may use for the node. */
class AllowedHostsTest {
  private final AllowedHosts names =
      AllowedHosts.of(
          Settings.ofFlags(
              "--broadcast-address=Broker-1.example",
              "--console-address=192.0.2.7:4171",
              "--allowed-host=nsq.example",
              "--allowed-host=2001:db8::5"),
          Runnable::run);

  private boolean isForeign(String host) {
    HttpRequest request = HttpRequest.create().addHeader(RawHeader.create("Host", host));
    return names.foreignHost(request).isPresent();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "localhost",
        "LocalHost:4171",
        "localhost.:80",
        "127.0.0.1:4171",
        "[::1]:4171",
        "broker-1.example:4171",
        "192.0.2.7",
        "198.51.100.1",
        "[2001:db8::6]:4171",
        "nsq.example",
        "nsqadmin:4171",
        "nsq_admin_1",
        "nsqadmin.queues.svc",
        "nsqadmin.queues.svc.cluster.local.",
        "[2001:db8::5]:443"
      })
  void acceptsTheNodesOwnNames(String host) {
    assertThat(isForeign(host)).isFalse();
  }

  @Test
  void acceptsTheMachinesNameAndAddresses() throws SocketException {
    assertThat(isForeign(Host.name() + ":4171")).isFalse();
    assertThat(isForeign(HostName.withDomain())).isFalse();
    assertThat(
            NetworkInterface.networkInterfaces()
                .flatMap(NetworkInterface::inetAddresses)
                .map(InetAddress::getHostAddress)
                .filter(address -> address.indexOf(':') < 0))
        .isNotEmpty()
        .noneMatch(this::isForeign);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "evil.example",
        "evil.example:4171",
        "localhost.evil.example",
        "127.0.0.1.evil.example",
        "nsq.example.evil.example:80",
        "nsqadmin.svc.evil.example"
      })
  void rejectsAThirdPartyName(String host) {
    assertThat(isForeign(host)).isTrue();
  }
}
