package io.herald.tools.pipe;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.channels.UnsupportedAddressTypeException;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

class MessageFaultTest {
  @Test
  void networkFailuresDoNotRejectAMessageEvenIfTheyAreUnchecked() {
    List<Exception> failures =
        List.of(
            new IOException(),
            new UnresolvedAddressException(),
            new UnsupportedAddressTypeException());
    assertThat(failures)
        .noneMatch(MessageFault::is)
        .noneMatch(failure -> MessageFault.is(new CompletionException(failure)));
    assertThat(MessageFault.is(new NumberFormatException())).isTrue();
  }
}
