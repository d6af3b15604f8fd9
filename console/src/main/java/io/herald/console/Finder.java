package io.herald.console;

import io.herald.http.cluster.ClusterCounters;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.cluster.Sender;
import io.herald.http.operation.MessageOperations;
import io.herald.http.response.MemberResponse;
import io.herald.http.route.QueryParameters;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.TopicSum;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** Finds topics, channels and nodes by partial name, and messages by ID. */
record Finder(Nodes nodes, Sender visitor, ClusterCounters snapshot, List<MemberResponse> members) {
  private static final int FOUND_DEFAULT = 20;
  private static final int FOUND_MAX = 1000;

  /** Maximum number of topics that are searched for a message. */
  private static final int TOPICS_MAX = 200;

  /**
   * A search result.
   *
   * @param kind topic, channel, node or message
   */
  record Place(String kind, String name, String path) {
    boolean contains(String text) {
      return name.toLowerCase(Locale.ROOT).contains(text);
    }
  }

  /**
   * The search results.
   *
   * @param places the first page of results
   */
  record Found(int total, List<Place> places, List<Problem> problems) {}

  /**
   * Searches everywhere.
   *
   * @param unseen topics that have no statistics
   */
  CompletionStage<Found> find(List<String> unseen, QueryParameters query) {
    String text = query.find("q").orElse("").strip();
    String low = text.toLowerCase(Locale.ROOT);
    long limit = query.number("limit", 1, FOUND_MAX, FOUND_DEFAULT);
    List<Place> places = new ArrayList<>();
    for (TopicSum topic : snapshot.topics()) {
      places.add(topic(topic.topic()));
      for (ChannelSum channel : topic.channels()) {
        if (low.contains("/") || channel.channel().toLowerCase(Locale.ROOT).contains(low)) {
          places.add(channel(channel));
        }
      }
    }
    unseen.forEach(topic -> places.add(topic(topic)));
    places.addAll(nodePlaces());
    places.removeIf(place -> !place.contains(low));
    places.sort(
        Comparator.comparing((Place place) -> !place.name().equalsIgnoreCase(text))
            .thenComparing(place -> !place.name().toLowerCase(Locale.ROOT).startsWith(low)));
    return messages(text)
        .thenApply(
            found -> {
              places.addAll(0, found);
              return new Found(
                  places.size(), places.stream().limit(limit).toList(), snapshot.problems());
            });
  }

  /** Includes the members that are down. One that has never announced its ports has no page. */
  private Set<Place> nodePlaces() {
    Map<String, String> names = nodes.names();
    Set<Place> places = new LinkedHashSet<>();
    nodes.all().forEach(node -> places.add(node(node.name(), names.get(node.name()))));
    for (MemberResponse member : members) {
      if (member.httpAddress().isEmpty()) {
        places.add(new Place("node", member.address(), "nodes"));
      } else if (!member.reachable()) {
        places.add(node(member.httpAddress(), names.get(member.httpAddress())));
      }
    }
    return places;
  }

  private static Place topic(String topic) {
    return new Place("topic", topic, Paths.topic(topic));
  }

  private static Place channel(ChannelSum row) {
    return new Place("channel", row.topic() + "/" + row.channel(), Paths.channel(row));
  }

  private static Place node(String address, String name) {
    return new Place("node", name == null ? address : name + " at " + address, Paths.node(address));
  }

  /** The topics that contain a message with this ID; an ID does not identify its topic. */
  private CompletionStage<List<Place>> messages(String id) {
    if (!visitor.mayRead() || !id.matches("[0-9a-f]{16}")) {
      return CompletableFuture.completedFuture(List.of());
    }
    return Nodes.joined(
        snapshot.topics().stream()
            .sorted(Comparator.comparingLong(TopicSum::messages).reversed())
            .limit(TOPICS_MAX)
            .map(topic -> message(topic.topic(), id))
            .toList());
  }

  private CompletionStage<List<Place>> message(String topic, String id) {
    String target =
        MessageOperations.TRACE.target("body=none&topic=" + Paths.encode(topic) + "&id=" + id);
    Place place =
        new Place("message", id + " in " + topic, "messages/" + Paths.encode(topic) + "/" + id);
    return nodes
        .first(nodes.of(topic), visitor, target)
        .handle((found, unknown) -> unknown == null ? List.of(place) : List.of());
  }
}
