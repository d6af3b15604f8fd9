package io.herald.broker.imports;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.imports.ImportBatch.Layout;
import io.herald.broker.imports.ImportBatch.Message;
import io.herald.protocol.message.Origins.Origin;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ImportOriginsTest {
  private static final Origin ORIGIN = new Origin(1_600_000_000_000_000_007L, 5, 65_535, 40_000);
  private static final ImportBatch BATCH =
      new ImportBatch(
          List.of(new Message(1, new byte[1], 0, "", "", Optional.of(ORIGIN))), Layout.FULL, true);

  @Test
  void anOriginIsDecodedUnlessItIsImpossible() {
    byte[] bytes = BATCH.encode();
    assertThat(ImportBatch.decode(bytes, Layout.FULL, true, 100).messages().get(0).origin())
        .contains(ORIGIN);

    bytes[bytes.length - 4] = 0; // fewer attempts than failures
    assertThatThrownBy(() -> ImportBatch.decode(bytes, Layout.FULL, true, 100))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
