package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.AddressRange;
import io.herald.config.Endpoint;
import io.herald.testkit.fuzz.FuzzTarget;
import io.herald.tools.pipe.HostPort;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.TypeConversionException;

/** An address of a node or a tool is rejected, or is the same after it has been formatted. */
class AddressesFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8(
        "my_nsqd.example:4150",
        ":0",
        "10.0.0.7:65535",
        "[fe80::1%eth0]:4151",
        "[::1]",
        "4150",
        "10.0.0.0/8",
        "fd00::/8");
  }

  @Override
  protected boolean check(byte[] input) {
    String text = new String(input, UTF_8);
    boolean isNode = survivesFormatting(text, Endpoint::parseNode);
    boolean isOption = survivesFormatting(text, HostPort::parse);
    return isRange(text) || isNode || isOption;
  }

  @ParameterizedTest
  @ValueSource(strings = {"[[]]", "[[et]:1511", "[et:1511", "et]:1511"})
  void aStrayBracketIsRejected(String text) {
    assertThat(check(text.getBytes(UTF_8))).isFalse();
  }

  private static boolean isRange(String text) {
    AddressRange range;
    try {
      range = AddressRange.parse(text);
    } catch (IllegalArgumentException invalid) {
      return false;
    }
    assertThat(range.contains(range.first())).isTrue();
    return true;
  }

  /** Returns false if the text is rejected. */
  private static boolean survivesFormatting(String text, Function<String, Object> parser) {
    Object address;
    try {
      address = parser.apply(text);
    } catch (IllegalArgumentException | TypeConversionException invalid) {
      return false;
    }
    assertThat(parser.apply(address.toString())).isEqualTo(address);
    return true;
  }
}
