package io.herald.persistence.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.config.Settings;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.SegmentArchive.Listed;
import io.herald.testkit.S3Server;
import io.herald.testkit.S3Server.Vendor;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;

/** What the archive guarantees on every vendor's S3 server. */
abstract class S3Contract extends ArchiveContract {
  private final Vendor vendor;
  private S3Server server;

  S3Contract(Vendor vendor) {
    this.vendor = vendor;
  }

  @Override
  ObjectStore openStore() throws IOException {
    assumeTrue(vendor.isInstalled(), vendor.missing());
    S3Server.setCredentialProperties();
    server = new S3Server(vendor, directory.resolve("s3"));
    return storeWith("some/prefix");
  }

  private ObjectStore storeWith(String prefix, String... flags) {
    String[] all =
        Stream.concat(server.flags(prefix).stream(), Stream.of(flags)).toArray(String[]::new);
    return S3Store.of(Settings.ofFlags(all).archive(), TIMEOUT);
  }

  ObjectArchive archiveWith(String prefix, String... flags) {
    return new ObjectArchive(system, prefix, storeWith(prefix, flags), TIMEOUT, budget, 0, owner());
  }

  @Override
  void startOutage() {
    server.stop();
  }

  @Override
  void endOutage() throws IOException {
    server.start();
  }

  @AfterAll
  void stopServer() {
    if (server != null) {
      server.close();
    }
  }

  /** Writes and reads each kind of object, and returns what the server reports about them. */
  List<HeadObjectResponse> writeEachKind(String prefix, String... flags) throws Exception {
    ObjectArchive other = archiveWith(prefix, flags);
    assertThat(await(other.probe()).problem()).isEmpty();
    long bytes = await(other.upload(ID, segment(EVENTS), "segment")).bytes();
    await(other.copy("segment", bytes, "copy"));
    assertEvents(await(all(other.read("copy", bytes, ID, 131, ALL))), 131, EVENTS - 130);
    List<Listed> objects = await(all(other.list("")));
    assertThat(objects)
        .hasSize(5) // with the archive's ID and the two objects of the probe
        .contains(new Listed("segment", bytes), new Listed("copy", bytes));
    try (S3Client s3 =
        S3Client.builder()
            .endpointOverride(URI.create(server.endpoint()))
            .region(Region.US_EAST_1)
            .build()) {
      return objects.stream()
          .map(object -> prefix + "/" + object.key())
          .map(key -> s3.headObject(head -> head.bucket(S3Server.BUCKET).key(key)))
          .toList();
    }
  }

  @Test
  void uploadsWorkWithoutChunkedEncoding() throws Exception {
    assertThat(writeEachKind("plain", "--archive-chunked-encoding=false"))
        .allMatch(object -> object.serverSideEncryption() == null);
  }

  @Test
  void everyObjectIsEncryptedWithSseS3() throws Exception {
    assertThat(writeEachKind("sse", "--archive-sse=s3"))
        .extracting(HeadObjectResponse::serverSideEncryptionAsString)
        .containsOnly("AES256");
  }

  @Test
  void aMissingBucketIsNotAMissingObject() {
    ObjectArchive wrong = archiveWith("absent", "--archive=s3://absent");

    assertThat(failure(all(wrong.read("1", 100, ID, 1, ALL)), Kind.UNAVAILABLE))
        .hasMessageContaining("NoSuchBucket");
  }
}
