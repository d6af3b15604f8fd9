package io.herald.lookup.announce;

import io.herald.lookup.registry.Registration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * The difference between this node's topics and channels and the ones registered with an
 * nsqlookupd, as lookup protocol commands. A topic that is created and deleted between two calls
 * produces no commands.
 */
final class RegistrationDiff {
  private final Map<String, Set<String>> ownChannels = new HashMap<>();
  private final Map<String, Set<String>> registeredChannels = new HashMap<>();
  private final Set<String> changedTopics = new LinkedHashSet<>();

  /** The node has a topic, or a channel and its topic. */
  void add(Registration registration) {
    Set<String> channels =
        ownChannels.computeIfAbsent(registration.topic(), topic -> new TreeSet<>());
    if (registration.isChannel()) {
      channels.add(registration.channel());
    }
    changedTopics.add(registration.topic());
  }

  /** The node no longer has a channel, or a topic with all its channels. */
  void remove(Registration registration) {
    if (registration.isChannel()) {
      ownChannels
          .getOrDefault(registration.topic(), new TreeSet<>())
          .remove(registration.channel());
    } else {
      ownChannels.remove(registration.topic());
    }
    changedTopics.add(registration.topic());
  }

  /** Called when the connection closes, which makes nsqlookupd drop all of its registrations. */
  void disconnected() {
    registeredChannels.clear();
    changedTopics.clear();
    changedTopics.addAll(ownChannels.keySet());
  }

  /**
   * Returns the next commands and marks them as applied. Stops after the first topic at which the
   * number of commands reaches {@code enough}.
   */
  List<String> next(int enough) {
    List<String> commands = new ArrayList<>();
    Iterator<String> topics = changedTopics.iterator();
    while (topics.hasNext() && commands.size() < enough) {
      update(topics.next(), commands);
      topics.remove();
    }
    return commands;
  }

  /**
   * Registering a channel also registers its topic, and unregistering a topic also unregisters its
   * channels.
   */
  private void update(String topic, List<String> commands) {
    Set<String> own = ownChannels.get(topic);
    Set<String> registered = registeredChannels.get(topic);
    if (own == null) {
      if (registeredChannels.remove(topic) != null) {
        commands.add("UNREGISTER " + topic);
      }
      return;
    }
    if (registered == null && own.isEmpty()) {
      commands.add("REGISTER " + topic);
    }
    Set<String> before = registered == null ? Set.of() : registered;
    for (String channel : before) {
      if (!own.contains(channel)) {
        commands.add("UNREGISTER " + topic + " " + channel);
      }
    }
    for (String channel : own) {
      if (!before.contains(channel)) {
        commands.add("REGISTER " + topic + " " + channel);
      }
    }
    registeredChannels.put(topic, new TreeSet<>(own));
  }
}
