package io.herald.tools.pipe;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.channels.UnsupportedAddressTypeException;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

class FaultTest {
  @Test
  void networkFailuresDoNotRejectAMessageEvenIfTheyAreUnchecked() {
    List<Exception> failures =
        List.of(
            new IOException(),
            new UnresolvedAddressException(),
            new UnsupportedAddressTypeException());
    assertThat(failures)
        .allMatch(failure -> Fault.of(failure) == Fault.DESTINATION)
        .allMatch(failure -> Fault.of(new CompletionException(failure)) == Fault.DESTINATION);
    assertThat(Fault.of(new NumberFormatException())).isEqualTo(Fault.MESSAGE);
    assertThat(Fault.of(new IllegalStateException())).isEqualTo(Fault.EITHER);
  }
}
