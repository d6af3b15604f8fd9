package io.herald.persistence.archive;

import io.herald.testkit.S3Server.Vendor;
import org.junit.jupiter.api.Tag;

@Tag("long")
@Tag("s3")
class SeaweedFsArchiveTest extends S3Contract {
  SeaweedFsArchiveTest() {
    super(Vendor.SEAWEEDFS);
  }
}
