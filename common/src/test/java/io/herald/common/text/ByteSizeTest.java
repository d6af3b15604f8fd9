package io.herald.common.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ByteSizeTest {
  @ParameterizedTest
  @CsvSource({
    "0, 0",
    "1000, 1000",
    "12B, 12",
    "64kib, 65536",
    "' 100 MiB ', 104857600",
    "512Mi, 536870912",
    "1.5GiB, 1610612736",
    "2TiB, 2199023255552"
  })
  void readsWhatItWrites(String text, long bytes) {
    assertThat(ByteSize.parse(text)).isEqualTo(bytes);
    assertThat(ByteSize.parse(ByteSize.format(bytes))).isEqualTo(bytes);
  }

  @ParameterizedTest
  @CsvSource({
    "100MB, write 100MiB",
    "1g, write 1GiB",
    "1.000, not a size",
    "'1,5GiB', not a size",
    "-1, not a size",
    "'', not a size",
    "1.5, whole number",
    "9000000TiB, too large"
  })
  void namesWhatIsWrong(String text, String cause) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ByteSize.parse(text))
        .withMessageContaining(cause);
  }
}
