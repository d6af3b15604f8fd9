package io.herald.common.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NameSuggestionTest {
  @ParameterizedTest
  @CsvSource({
    "onec,once",
    "Once,once",
    "kye,key",
    "keys,key",
    "KEY,key",
    "partitionNum,partition_num",
    "partiton-nun,partition_num",
    "noce,once",
    "nonce,",
    "hey,",
    "token,",
    "_,",
    "'',"
  })
  void onlyANameThatIsAlmostKnownResemblesIt(String name, String meant) {
    assertThat(NameSuggestion.resembled(name, List.of("key", "once", "partition_num")).orElse(null))
        .isEqualTo(meant);
  }
}
