package io.herald.tools.sink;

import io.herald.common.file.FileStatus;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.sink.OutputContract.Trouble;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * The directory of an output. It refuses no single message; during an outage, a file is in its
 * place.
 */
abstract class DirectoryReceiver implements OutputContract.Receiver {
  private final Path directory;
  private final Output output;
  private final boolean hasOutage;
  private volatile boolean hasRefused;

  DirectoryReceiver(Path parent, Output output, Trouble trouble) throws IOException {
    this.directory = Files.createDirectory(parent.resolve("out"));
    this.output = NumberedInput.with(output, "--output-dir=" + directory);
    this.hasOutage = trouble == Trouble.CLOSES || trouble == Trouble.THROTTLES;
  }

  /** The bodies in one of its files. */
  abstract List<String> read(Path file) throws IOException;

  @Override
  public Output output() {
    return new Output() {
      @Override
      public void open() throws Exception {
        output.open();
        if (hasOutage) {
          Files.delete(directory);
          Files.createFile(directory);
        }
      }

      @Override
      public CompletionStage<List<Failure>> write(List<Item> items) {
        return output
            .write(items)
            .whenComplete((failures, error) -> hasRefused |= error != null || !failures.isEmpty());
      }

      @Override
      public String target(Item item) {
        return output.target(item);
      }

      @Override
      public void close() throws Exception {
        output.close();
      }
    };
  }

  @Override
  public Collection<String> stored() throws IOException {
    List<String> bodies = new ArrayList<>();
    for (Path file : FileStatus.list(directory)) {
      bodies.addAll(read(file));
    }
    return bodies;
  }

  @Override
  public boolean hasRefused() {
    return hasRefused;
  }

  @Override
  public void recover() throws IOException {
    Files.delete(directory);
  }

  @Override
  public void close() {}
}
