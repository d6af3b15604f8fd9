package io.herald.tools.pipe;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.TypeConversionException;

class HostPortTest {
  private static HostPort read(String text) {
    return HostPort.parse(text);
  }

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1:514, /127.0.0.1:514, /127.0.0.1:514",
    "[::1]:514, /[0:0:0:0:0:0:0:1]:514, /[0:0:0:0:0:0:0:1]:514",
    ":514, /127.0.0.1:514, 0.0.0.0/0.0.0.0:514",
    "514, /127.0.0.1:514, 0.0.0.0/0.0.0.0:514",
  })
  void withoutAHostItIsThisMachineOrAllItsAddresses(String text, String connect, String listen)
      throws IOException {
    assertThat(read(text).toConnect()).hasToString(connect);
    assertThat(read(text).toListen()).hasToString(listen);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "host", "host:", "host:x", "host:65536", "host:-1"})
  void invalidAddressesAreRejected(String text) {
    assertThatThrownBy(() -> read(text)).isInstanceOf(TypeConversionException.class);
  }

  @Test
  void aNameMayBeKnownOnlyLater() {
    HostPort address = read("nowhere.invalid:514");
    assertThatThrownBy(address::toConnect).hasMessage("unknown host nowhere.invalid");
  }
}
