package io.herald.lookup.tcp;

import io.herald.lookup.registry.RegistryChange;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;

/** Translates a connection's commands into registry changes, and results into reply bytes. */
record LookupExchange(String remoteAddress, byte[] identifyAnswer, long serial) {
  /** The replies to a chunk of commands. If they end with an error, the connection is closed. */
  record Answer(byte[] bytes, Optional<String> error) {}

  /** The registry changes that these commands request, in order. */
  List<RegistryChange> changes(List<LookupCommand> commands) {
    List<RegistryChange> changes = new ArrayList<>();
    for (LookupCommand command : commands) {
      if (command instanceof LookupCommand.Identify identify) {
        changes.add(new RegistryChange.Connect(serial, identify.producer()));
      } else if (command instanceof LookupCommand.Register register) {
        changes.add(new RegistryChange.Register(serial, register.registration()));
      } else if (command instanceof LookupCommand.Unregister unregister) {
        changes.add(new RegistryChange.Unregister(serial, unregister.registration()));
      }
    }
    return changes;
  }

  /**
   * {@code found} indicates, for each of the commands' changes, whether the registry applied it.
   */
  Answer answer(List<LookupCommand> commands, List<Boolean> found) {
    ByteArrayOutputStream replies = new ByteArrayOutputStream();
    Iterator<Boolean> made = found.iterator();
    for (LookupCommand command : commands) {
      if (command instanceof LookupCommand.Rejected rejected) {
        reply(rejected.error(), replies);
        return new Answer(replies.toByteArray(), Optional.of(rejected.error()));
      } else if (command instanceof LookupCommand.Ping) {
        reply("OK", replies);
      } else if (!made.next()) {
        String error = "E_INVALID too many topics and channels"; // nsqlookupd has no limit
        reply(error, replies);
        return new Answer(replies.toByteArray(), Optional.of(error));
      } else if (command instanceof LookupCommand.Identify) {
        reply(identifyAnswer, replies);
      } else {
        reply("OK", replies);
      }
    }
    return new Answer(replies.toByteArray(), Optional.empty());
  }

  private static void reply(String text, ByteArrayOutputStream replies) {
    reply(text.getBytes(StandardCharsets.ISO_8859_1), replies);
  }

  private static void reply(byte[] data, ByteArrayOutputStream replies) {
    replies.writeBytes(ByteBuffer.allocate(Integer.BYTES).putInt(data.length).array());
    replies.writeBytes(data);
  }
}
