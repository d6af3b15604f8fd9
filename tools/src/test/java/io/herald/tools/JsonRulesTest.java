package io.herald.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class JsonRulesTest {
  @Test
  void aListOfFieldsIsRejected() {
    JsonRules rules = CommandLine.populateCommand(new JsonRules(), "--whitelist-json-field=a,b");
    assertThatThrownBy(rules::start).hasMessageContaining("repeat it");
  }

  @Test
  void aBackslashMakesASeparatorPartOfAKey() {
    String[] options = {"--whitelist-json-field=a\\,b", "--require-json-field=c\\=d"};
    JsonRules rules = CommandLine.populateCommand(new JsonRules(), options);
    rules.start();
    byte[] body = "{\"a,b\":1,\"c=d\":2}".getBytes(UTF_8);
    assertThat(rules.apply(new Item("t", "0", 0, 1, body, Receipt.NONE)).map(Item::text))
        .contains("{\"a,b\":1}");
  }

  /** If the rules threw an exception, the message would stop the copy on every delivery. */
  @Test
  void aNumberThatIsTooLargeForADoubleIsCopied() {
    JsonRules rules = CommandLine.populateCommand(new JsonRules(), "--whitelist-json-field=n");
    byte[] body = "{\"n\":1e999}".getBytes(UTF_8);
    assertThat(rules.apply(new Item("t", "0", 0, 1, body, Receipt.NONE)).map(Item::text))
        .contains("{\"n\":1E+999}");
  }
}
