package io.herald.tools.pipe;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.herald.client.ClientSettings;
import io.herald.tools.pipe.ServerOptions.Server;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class ServerOptionsTest {
  private static ServerOptions parse(Map<String, String> environment, String... flags) {
    return CommandLine.populateCommand(new ServerOptions(environment), flags);
  }

  private static List<String> urls(ServerOptions options) {
    return options.servers().stream().map(Server::url).toList();
  }

  @ParameterizedTest
  @CsvSource({
    "my_node, http://my_node:4151",
    ":4251, http://127.0.0.1:4251",
    "[::1], http://[::1]:4151",
    "HTTPS://a:1/, https://a:1",
    "https://a, https://a:443"
  })
  void anAddressIsAUrlOrAHost(String given, String url) {
    assertThat(urls(parse(Map.of(), "-s", given))).containsExactly(url);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "a,", "nats://a", "http://a/path", "a:0", "a:70000", "u:p@a"})
  void anythingElseIsRejected(String given) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> parse(Map.of(), "--server", given).servers())
        .withMessageStartingWith("--server=" + given + ": must be");
  }

  @Test
  void oneHttpsServerMeansHttpsForAll() {
    assertThat(urls(parse(Map.of(), "-s", "a:1,HTTPS://b:2,c")))
        .containsExactly("https://a:1", "https://b:2", "https://c:4152");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> parse(Map.of(), "-s", "https://a,http://b").servers())
        .withMessageContaining("http:// cannot be combined");
  }

  @Test
  void nsqConnectionsUseTheTlsOptionsAndTheToken() {
    ClientSettings client =
        parse(Map.of(), "--tls-root-ca-file=ca", "--tls-cert=cert", "--tls-key=key", "--token=x")
            .applyTo(ClientSettings.DEFAULTS);

    assertThat(client.value(ClientSettings.TLS_V1)).isTrue();
    assertThat(client.value(ClientSettings.TLS_ROOT_CA_FILE)).contains(Path.of("ca"));
    assertThat(client.value(ClientSettings.TLS_CERT)).contains(Path.of("cert"));
    assertThat(client.value(ClientSettings.AUTH_SECRET).value()).isEqualTo("x");
  }

  @Test
  void ownFlagsOverrideInheritedOnesAndThoseOverrideVariables() {
    Map<String, String> environment = Map.of("HERALD_SERVER", "a, b:1", "HERALD_TOKEN", "x");
    assertThat(urls(parse(Map.of()))).containsExactly("http://127.0.0.1:4151");
    assertThat(urls(parse(environment))).containsExactly("http://a:4151", "http://b:1");
    assertThat(parse(environment).token().value()).isEqualTo("x");

    ServerOptions part = parse(environment, "--token=own");
    part.inherit(parse(environment, "-s", "c", "--tls", "--token=outer"));
    assertThat(urls(part)).containsExactly("https://c:4152");
    assertThat(part.token().value()).isEqualTo("own");
  }
}
