package io.herald.common.http;

import io.herald.common.net.Dialer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.URI;
import java.net.URL;
import java.util.List;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;

/**
 * Makes {@link HttpURLConnection} try all addresses of a host; see {@link Dialer}. Each attempt
 * keeps the host name for the Host header and for verifying the certificate.
 */
public final class UrlDialer {
  private UrlDialer() {}

  /** Configures a new connection, and then connects it or sends its request. */
  public interface Exchange<T> {
    T run(HttpURLConnection connection) throws IOException;
  }

  /**
   * Runs an exchange with the first address that accepts a connection.
   *
   * @param tls creates the sockets for an https URL; null selects the JVM's default
   */
  public static <T> T exchange(URL url, SSLSocketFactory tls, Exchange<T> exchange)
      throws IOException {
    URI server = URI.create(url.getProtocol() + "://" + url.getAuthority());
    if (hasProxy(server)) {
      return exchange.run(open(url, tls));
    }
    int port = url.getPort() < 0 ? url.getDefaultPort() : url.getPort();
    List<InetSocketAddress> addresses = Dialer.addresses(url.getHost(), port);
    return Dialer.tryEach(
        addresses,
        address ->
            exchange.run(
                address.equals(addresses.get(0)) ? open(url, tls) : openAt(address, url, tls)));
  }

  /** Whether a proxy, and not this process, resolves the server's name. */
  private static boolean hasProxy(URI server) {
    ProxySelector proxies = ProxySelector.getDefault();
    return proxies != null
        && proxies.select(server).stream().anyMatch(proxy -> proxy.type() != Proxy.Type.DIRECT);
  }

  private static HttpURLConnection open(URL url, SSLSocketFactory tls) throws IOException {
    var connection = (HttpURLConnection) url.openConnection();
    if (tls != null && connection instanceof HttpsURLConnection secure) {
      secure.setSSLSocketFactory(tls);
    }
    return connection;
  }

  private static HttpURLConnection openAt(InetSocketAddress address, URL url, SSLSocketFactory tls)
      throws IOException {
    if (url.getProtocol().equals("https")) {
      SSLSocketFactory sockets =
          tls == null ? HttpsURLConnection.getDefaultSSLSocketFactory() : tls;
      return open(url, new FixedAddress(address, sockets));
    }
    // Every server must accept a request in the form that proxies get (RFC 9112, section 3.2.2).
    var literal = new InetSocketAddress(address.getAddress().getHostAddress(), address.getPort());
    return (HttpURLConnection) url.openConnection(new Proxy(Proxy.Type.HTTP, literal));
  }

  /** The JDK connects the plain socket that this factory creates, and then has it add TLS. */
  private static final class FixedAddress extends ForwardingSocketFactory {
    private final InetSocketAddress address;

    FixedAddress(InetSocketAddress address, SSLSocketFactory tls) {
      super(tls);
      this.address = address;
    }

    @Override
    public Socket createSocket() {
      return new Socket() {
        @Override
        public void connect(SocketAddress first, int timeoutMillis) throws IOException {
          super.connect(address, timeoutMillis);
        }
      };
    }
  }
}
