package io.herald.persistence.serialization;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.RecordSerializer;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests that apply to every family of stored events and states. */
@TestInstance(Lifecycle.PER_CLASS)
public abstract class GoldenFilesTest {
  /** The serializer under test. */
  protected final RecordSerializer serializer = new RecordSerializer();

  private final String directory;
  private final Map<String, Object> samples;

  /**
   * The golden files of one family.
   *
   * @param directory contains the files
   * @param samples for each manifest, the object that its file contains
   */
  protected GoldenFilesTest(String directory, Map<String, Object> samples) {
    this.directory = directory;
    this.samples = samples;
  }

  /** The names of the files. */
  protected Set<String> files() {
    return samples.keySet();
  }

  @ParameterizedTest
  @MethodSource("files")
  protected void theEncodingMatchesTheGoldenFiles(String file) throws IOException {
    GoldenFile.check(serializer, directory, file, samples.get(file));
  }

  @ParameterizedTest
  @MethodSource("files")
  protected void aRecordNamesItsFormatAndALaterOneIsRejected(String file) throws IOException {
    byte[] golden = GoldenFile.bytes(directory, file);
    assertThat(serializer.manifest(samples.get(file))).isEqualTo(file + "@9");
    for (int format = 5; format <= DataFormat.NEWEST.number(); format++) {
      assertThat(serializer.fromBinary(golden, file + "@" + format)).isEqualTo(samples.get(file));
    }
    String later = file + "@" + (DataFormat.NEWEST.number() + 1);
    assertThatThrownBy(() -> serializer.fromBinary(golden, later))
        .hasMessageContainingAll(later, "later release")
        .hasCauseInstanceOf(LaterFormatException.class);
  }

  @ParameterizedTest
  @MethodSource("files")
  @Tag("long")
  protected void damagedBytesAreEitherReadOrRejected(String file) throws IOException {
    GoldenFile.checkDamage(serializer, directory, file);
  }

  @Test
  protected void akkaFindsTheSerializer() {
    GoldenFile.checkBinding(serializer, samples.values());
  }
}
