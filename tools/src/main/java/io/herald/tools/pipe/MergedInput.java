package io.herald.tools.pipe;

import io.herald.common.tls.CertificateExpiry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Several inputs that share an output. The pipe ends when all of them have ended. */
public record MergedInput(List<Input> inputs) implements Input {

  /** A single input is returned unchanged. */
  public static Input of(List<Input> inputs) {
    return inputs.size() == 1 ? inputs.get(0) : new MergedInput(List.copyOf(inputs));
  }

  @Override
  public void check() throws Exception {
    for (Input input : inputs) {
      input.check();
    }
  }

  @Override
  public void start(Feed feed) throws Exception {
    feed.expect(inputs.size());
    for (Input input : inputs) {
      input.start(feed); // if one fails, the pipe closes all
    }
  }

  @Override
  public List<CertificateExpiry> certificates() throws IOException {
    List<CertificateExpiry> all = new ArrayList<>();
    for (Input input : inputs) {
      all.addAll(input.certificates());
    }
    return all;
  }

  @Override
  public void close(Duration timeout) {
    inputs.parallelStream().forEach(input -> input.close(timeout));
  }
}
