package io.herald.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.CapturedLog;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class JsonRulesTest {
  @Test
  void aKeyIsTakenAsWritten() {
    String[] options = {"--whitelist-json-field=a,b", "--require-json-field=c=d"};
    JsonRules rules = CommandLine.populateCommand(new JsonRules(), options);
    byte[] body = "{\"a,b\":1,\"c=d\":2}".getBytes(UTF_8);
    assertThat(rules.apply(new Item("t", "0", 0, 1, body, Receipt.NONE)).map(Item::text))
        .contains("{\"a,b\":1}");
  }

  @Test
  void aBodyThatIsNotJsonIsNotLogged() {
    JsonRules rules = CommandLine.populateCommand(new JsonRules(), "--whitelist-json-field=n");
    try (CapturedLog log = CapturedLog.of(JsonRules.class)) {
      byte[] body = "{\"password\":\"hunter2\"".getBytes(UTF_8);
      assertThat(rules.apply(new Item("unlogged", "7", 0, 1, body, Receipt.NONE))).isEmpty();
      assertThat(String.join("", log.lines())).contains("unlogged").doesNotContain("hunter2");
    }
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
