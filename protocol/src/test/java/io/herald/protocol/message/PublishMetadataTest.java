package io.herald.protocol.message;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The text in which a batch stores its publisher. */
class PublishMetadataTest {
  @Test
  void eachPartIsReadBackAndTheIdentityDoesNotChangeTheName() {
    for (String address : List.of("10.0.0.7:53124", "[::1]:53124")) {
      for (String clientId : List.of("", "shop-1", "a:b\tforged\nc")) {
        for (String identity : List.of("", "payments", "spiffe://acme:1/shop")) {
          PublishMetadata metadata = PublishMetadata.of(address, clientId, identity);
          assertThat(metadata.publisherAddress()).isEqualTo(address);
          assertThat(PublishMetadata.clientIdOf(metadata.publisher())).isEqualTo(ifAny(clientId));
          assertThat(PublishMetadata.identityOf(metadata.publisher())).isEqualTo(ifAny(identity));
          assertThat(metadata.publisherName()) // ordering and publish limits depend on it
              .isEqualTo(PublishMetadata.of(address, clientId, "").publisherName());
        }
      }
    }
  }

  @Test
  void namesAreTruncatedAndCannotContainTheSeparators() {
    String stored =
        PublishMetadata.of("a:1", "c".repeat(999), "\n\t" + "i".repeat(999)).publisher();
    assertThat(stored).isEqualTo("a:1\t " + "i".repeat(127) + "\n" + "c".repeat(128));
  }

  private static Optional<String> ifAny(String text) {
    return Optional.of(text).filter(any -> !any.isEmpty());
  }
}
