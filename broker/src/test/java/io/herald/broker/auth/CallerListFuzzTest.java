package io.herald.broker.auth;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.util.List;
import java.util.stream.Collectors;

/** A callers file is rejected with its line number, or means the same after it is written back. */
class CallerListFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8(
        "# callers\nshop sha256:"
            + "0123456789abcdef".repeat(4)
            + " publish,consume orders,a{1,2}[,b] # why\n",
        "ops \"dn:CN=Al B,O=Shop\" admin *\r\n\nweb cn:web.example read logs\\..* (?i)x\n");
  }

  @Override
  protected boolean check(byte[] input) throws CallerFileException {
    List<CallerLine> lines;
    try {
      lines = CallerList.parse(new String(input, UTF_8)).lines();
    } catch (CallerFileException invalid) {
      assertThat(invalid).hasMessageStartingWith("line ");
      return false;
    }
    String written = lines.stream().map(line -> line + "\n").collect(Collectors.joining());
    assertThat(CallerList.parse(written).lines()).isEqualTo(lines);
    return !lines.isEmpty();
  }
}
