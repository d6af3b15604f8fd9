package io.herald.broker.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.auth.Authenticator.Credentials;
import io.herald.config.SettingsLoader;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AdminTokenTest {
  @TempDir private Path directory;

  @Test
  void itSurvivesARestartAndIsReplacedIfItsFileIsDeleted() throws Exception {
    Path file = directory.resolve("token");
    AdminToken token = AdminToken.read(file);
    String before = token.value();
    assertThat(AdminToken.read(file).value()).isEqualTo(before);

    Files.delete(file);
    token.reload();
    assertThat(token.value()).isNotEqualTo(before).isEqualTo(Files.readString(file).strip());
  }

  @Test
  void aFileFromPowerShellHasTheSameToken() throws Exception {
    String token = "0123456789abcdef".repeat(2);
    Path file = directory.resolve("token");
    Files.writeString(file, "\uFEFF" + token + "\r\n", StandardCharsets.UTF_16LE);

    assertThat(AdminToken.read(file).value()).isEqualTo(token);
  }

  @Test
  void aShortTokenIsNeverUsed() throws Exception {
    Path file = directory.resolve("token");
    AdminToken token = AdminToken.read(file);
    String before = token.value();
    for (String content : List.of("", "admin\n")) {
      Files.writeString(file, content);
      token.reload();
      assertThat(token.value()).isEqualTo(before);
    }
    assertThatThrownBy(() -> AdminToken.read(file)).hasMessageContaining("must contain 32 to");
  }

  @Test
  void aFileThatCannotBeWrittenYetIsCreatedLater() throws Exception {
    Path file = directory.resolve("data/token");
    AdminToken token = new AdminToken(file);
    token.reload();
    Files.createDirectory(file.getParent());
    token.reload();
    assertThat(Files.readString(file).strip()).isEqualTo(token.value());
  }

  @ParameterizedTest
  @CsvSource({
    "--tcp-address=:4150, false, true",
    "--tcp-address=192.0.2.1:4150, false, true",
    "--tcp-address=192.0.2.2:4150, false, false",
    "--tcp-address=127.0.0.1:4150, false, false",
    "--tcp-address=/run/herald.sock, false, false",
    "--auth-http-address=auth:4181, true, false",
    "--tls-cert=c --tls-key=k, false, true",
    "--tls-cert=c --tls-key=k --tls-required=tcp-https, false, false",
    "--tls-cert=c --tls-key=k --tls-required=tcp-https, true, true"
  })
  void withoutItAGuestConsumesOnlyWhereTheTcpPortWouldLetIt(
      String flags, boolean isEncrypted, boolean mayConsume) throws Exception {
    var access =
        DefaultAccess.ofNode(SettingsLoader.load(List.of(flags.split(" ")), Map.of()).settings());
    var client = new Credentials("192.0.2.9", isEncrypted, new byte[0], Optional.empty());
    Caller guest =
        access.overHttp(client, false, false, InetAddress.getByName("192.0.2.1"), Optional.empty());
    assertThat(guest.may(Role.CONSUME)).isEqualTo(mayConsume);
    assertThat(guest.may(Role.READ)).isFalse();
  }
}
