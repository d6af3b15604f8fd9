package io.herald.persistence.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.testkit.S3Server;
import io.herald.testkit.S3Server.Vendor;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class MinioArchiveTest extends S3Contract {
  MinioArchiveTest() {
    super(Vendor.MINIO);
  }

  @Test
  void everyObjectIsEncryptedWithTheKmsKey() throws Exception {
    assertThat(
            writeEachKind("kms", "--archive-sse=kms", "--archive-sse-kms-key=" + S3Server.KMS_KEY))
        .allMatch(object -> "aws:kms".equals(object.serverSideEncryptionAsString()))
        .allMatch(object -> object.ssekmsKeyId().endsWith(S3Server.KMS_KEY));
  }

  @Test
  void theProbeReportsAnUnknownKmsKey() throws Exception {
    var access =
        await(archiveWith("wrong", "--archive-sse=kms", "--archive-sse-kms-key=other").probe());

    assertThat(access.canUpload()).isFalse();
    assertThat(access.problem()).contains("PUT", "KeyNotFound");
  }

  @Test
  void writesToAMissingBucketFail() {
    ObjectArchive wrong = archiveWith("absent", "--archive=s3://absent");

    assertThat(failure(wrong.delete("1"), Kind.UNAVAILABLE)).hasMessageContaining("NoSuchBucket");
    assertThat(failure(wrong.upload(ID, segment(EVENTS), "1"), Kind.UNAVAILABLE))
        .hasMessageContaining("cannot upload absent/1");
  }
}
