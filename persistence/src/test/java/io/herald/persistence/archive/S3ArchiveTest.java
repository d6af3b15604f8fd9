package io.herald.persistence.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.config.ArchiveSettings.Bucket;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.testkit.S3Server;
import java.io.IOException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class S3ArchiveTest extends ArchiveContract {
  private S3Server server;

  @Override
  ObjectStore openStore() throws IOException {
    assumeTrue(S3Server.isInstalled(), S3Server.MISSING);
    S3Server.setCredentialProperties();
    server = new S3Server(directory.resolve("s3"));
    return S3Store.of(new Bucket(S3Server.BUCKET, "some/prefix/"), server.endpoint(), TIMEOUT);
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

  @Test
  void aMissingBucketIsNotAMissingObject() {
    ObjectStore absent = S3Store.of(new Bucket("absent", ""), server.endpoint(), TIMEOUT);
    var wrong = new ObjectArchive(system, "s3://absent", absent, TIMEOUT, budget);

    assertThat(failure(all(wrong.read("1", 100, ID, 1, ALL)), Kind.UNAVAILABLE))
        .hasMessageContaining("NoSuchBucket");
    assertThat(failure(wrong.delete("1"), Kind.UNAVAILABLE)).hasMessageContaining("NoSuchBucket");
    assertThat(failure(wrong.upload(ID, segment(EVENTS), "1"), Kind.UNAVAILABLE))
        .hasMessageContaining("cannot upload s3://absent/1");
  }
}
