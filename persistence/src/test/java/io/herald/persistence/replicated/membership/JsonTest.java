package io.herald.persistence.replicated.membership;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class JsonTest {
  /** As 1.0.0 writes it. */
  private static final String MAP =
      """
      {"initialGroups":4,"groups":[{"number":0,"id":"00000000-0000-0001-0000-000000000002",\
      "generation":3,"founders":["1f@a:4550"],"recoveredMillis":5}],"removed":["2e@[::1]:4550"],\
      "assignment":{"version":6,"nodes":[{"member":"1f@a:4550","zone":"z","state":"LEAVING"}],\
      "replicas":[["a:4550"]],"groups":7}}""";

  private static <T> T read(String json, Class<T> type) throws IOException {
    return Json.read(UTF_8.encode(json), type);
  }

  /** Nodes compare digests, so even a new getter or another order would make equal maps differ. */
  @Test
  void aClusterMapHasTheSameBytesInEveryRelease() throws IOException {
    ClusterMap map = read(MAP, ClusterMap.class);
    assertThat(Json.write(map)).asString(UTF_8).isEqualTo(MAP);
    assertThat(map.digest()).isEqualTo(UUID.nameUUIDFromBytes(MAP.getBytes(UTF_8)).toString());
  }

  record Sample(ByteBuffer bytes, long number, boolean isSet, Optional<String> text) {}

  @Test
  void aRecordFromAnotherVersionMayHaveMoreOrFewerComponents() throws IOException {
    assertThat(read("{\"later\":{\"a\":[1]},\"bytes\":\"aGk=\"}", Sample.class))
        .isEqualTo(new Sample(UTF_8.encode("hi"), 0, false, Optional.empty()));
  }
}
