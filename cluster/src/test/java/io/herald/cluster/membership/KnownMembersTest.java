package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KnownMembersTest {
  @Test
  void aProfileFromALaterReleaseIsReadAfterARollback(@TempDir Path directory) throws IOException {
    Files.writeString(
        directory.resolve("cluster-members"),
        """
        a:4550 {"name":"n","tcp":"a:1","http":"a:2","lookupTcp":"a:3","lookupHttp":"a:4",\
        "partitions":-1,"load":-1,"replicas":[],"later":7}
        """);
    assertThat(KnownMembers.read(directory))
        .containsEntry(
            Endpoint.parse("a:4550"),
            new ClusterView.NodeProfile(
                "n", "a:1", "a:2", "a:3", "a:4", -1, -1, List.of(), 0, false, Optional.empty()));
  }

  /** A backup may use the token of a node that stays down while this one restarts. */
  @Test
  void theHashOfAMembersAdminTokenIsRemembered(@TempDir Path directory) {
    var members =
        Map.of(Endpoint.parse("a:4550"), ClusterView.NodeProfile.starting(Optional.of("sha256:1")));
    KnownMembers.write(directory, members);
    assertThat(KnownMembers.read(directory)).isEqualTo(members);
  }
}
