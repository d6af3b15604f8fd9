package io.herald.tools.sink;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class TarOutputContractTest extends OutputContract {
  @TempDir private Path directory;

  @Override
  protected Receiver receiver(Trouble trouble) throws IOException {
    return new DirectoryReceiver(directory, new TarOutput(), trouble) {
      @Override
      List<String> read(Path file) throws IOException {
        return TarOutputTest.bodies(file, TarArchive.Compression.NONE);
      }
    };
  }
}
