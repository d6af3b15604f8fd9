package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.Subject;
import java.io.PrintStream;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

@Command(name = "message", description = "Cancel a deferred message.")
public final class MessageCommand extends CommandGroup {
  private final PrintStream out;

  public MessageCommand(PrintStream out) {
    this.out = out;
  }

  @Command(name = "cancel", description = "Cancel a deferred message in one channel.")
  void cancel(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Parameters(index = "2", paramLabel = "ID", description = "The message ID, 16 hex digits.")
          String id)
      throws NodeException {
    Subject subject = channel.subject();
    NodeResponses done = node.change(subject.at("/channel/cancel").with("id", id));
    node.print( // only one node has the message
        out,
        done.byNode().values().iterator().next(),
        List.of("canceled message %s in %s/%s".formatted(id, subject.topic(), subject.channel())));
  }
}
