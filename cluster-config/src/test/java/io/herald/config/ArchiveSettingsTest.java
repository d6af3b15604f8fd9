package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.ArchiveSettings.Bucket;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ArchiveSettingsTest {
  private static ArchiveSettings of(String archive) {
    return Settings.ofFlags("--archive=" + archive).archive();
  }

  @Test
  void anArchiveIsABucketOrADirectory() {
    assertThat(Settings.defaults().archive().isEnabled()).isFalse();
    assertThat(of("s3://logs").bucket()).contains(new Bucket("logs", ""));
    assertThat(of("s3://logs/a/b/").bucket()).contains(new Bucket("logs", "a/b/"));
    assertThat(of("s3://logs/a/").location()).isEqualTo("s3://logs/a");
    assertThat(of("s3://logs").directory()).isEmpty();
    assertThat(of("/mnt/archive/").directory()).contains(Path.of("/mnt/archive"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "--archive=gs://logs | must be a directory, or s3://",
        "--archive=s3:/logs | must be a directory, or s3://",
        "--archive=s3://logs --archive-endpoint=minio:9000 | http:// or https://",
        "--archive=/mnt --archive-endpoint=http://minio | also needs --archive=s3://",
        "--archive=/mnt --archive-virtual-host | also needs --archive=s3://",
        "--archive=/mnt --archive-chunked-encoding=false | also needs --archive=s3://",
        "--archive=/mnt --archive-sse=s3 | also needs --archive=s3://",
        "--archive=s3://logs --archive-sse=yes | one of none, s3, kms",
        "--archive=s3://logs --archive-sse=s3 --archive-sse-kms-key=k | needs --archive-sse=kms",
        "--archive=s3://logs --archive-sse=kms --archive-sse-kms-key=a\tb | without spaces",
        "--archive=/mnt --archive-upload-rate=100 | at least 64KiB",
        "--archive=/mnt --store=cassandra | Cassandra has no segment files",
        "--archive=/data/../data/old --data-path=/data | outside the data directory",
        "--archive=/mnt --data-path=/mnt/data | outside the data directory"
      })
  void isRejected(String flags, String reason) {
    assertThatThrownBy(() -> Settings.ofFlags(flags.split(" ", -1)))
        .isInstanceOf(SettingException.class)
        .hasMessageContaining(reason);
  }
}
