package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.Subject;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.PublishOperations;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "message", description = "Cancel deferred messages.")
public final class MessageCommand extends CommandGroup {
  private final PrintStream out;

  public MessageCommand(PrintStream out) {
    this.out = out;
  }

  @Command(
      name = "cancel",
      description = "Cancel a key's deferred messages in all channels, or one message in one.")
  void cancel(
      @Mixin NodeOptions node,
      @Parameters(index = "0", paramLabel = "TOPIC", description = "The topic.") String topic,
      @Parameters(
              index = "1",
              arity = "0..1",
              paramLabel = "CHANNEL",
              description = "With an ID, the channel. TOPIC/CHANNEL also works, as one argument.")
          String channel,
      @Parameters(
              index = "2",
              arity = "0..1",
              paramLabel = "ID",
              description = "The message ID, 16 hex digits.")
          String id,
      @Option(
              names = "--key",
              paramLabel = "KEY",
              description = "Cancel the undelivered deferred messages with this partition key.")
          String key)
      throws NodeException {
    List<String> words = new ArrayList<>(List.of(topic.split("/", 2)));
    for (String word : new String[] {channel, id}) {
      if (word != null) {
        words.add(word);
      }
    }
    node.require(
        words.size() == (key == null ? 3 : 1),
        "specify either TOPIC --key=KEY, which affects all channels, or TOPIC CHANNEL ID");
    if (key == null) {
      Subject subject = Subject.channel(spec, words.get(0), words.get(1));
      NodeResponses done = node.call(subject.at(ChannelOperations.CANCEL).with("id", words.get(2)));
      String line =
          "canceled message %s in %s/%s".formatted(words.get(2), words.get(0), words.get(1));
      node.print(out, done.first(), List.of(line)); // only one node has the message
    } else {
      Subject subject = Subject.topic(spec, topic);
      NodeResponses done = node.call(subject.at(PublishOperations.CANCEL).with("key", key));
      String line = "canceled any deferred messages with key %s in %s".formatted(key, subject);
      node.print(out, done.first(), List.of(line));
      done.requireAll(); // a node that is missing may still deliver one
    }
  }
}
