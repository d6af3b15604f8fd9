package io.herald.broker.publish;

import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.limit.Demand;
import io.herald.broker.limit.PublishTraffic;
import io.herald.broker.limit.TopicTraffic;
import io.herald.broker.limit.Verdict;
import io.herald.broker.limit.Waiting;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;

/**
 * Decides whether one client's publishes are stored, delayed, rejected or sent to the overflow, and
 * counts what the client publishes. Not thread-safe.
 */
public final class PublishAdmission {
  private static final Verdict LOW_PRIORITY = new Verdict(Verdict.Kind.OVERFLOW, 0, "");

  private final TopicDirectory directory;
  private final PublishTraffic traffic;
  private final String address;
  private String publisher;

  /** The last topic found to have no rate limit; forgotten after each chunk of input. */
  private TopicName unlimited;

  public PublishAdmission(
      PublishTraffic traffic, TopicDirectory directory, PublishMetadata client) {
    this.traffic = traffic;
    this.directory = directory;
    this.address = client.publisherAddress();
    this.publisher = client.publisherName();
  }

  public void identified(PublishMetadata client) {
    publisher = client.publisherName();
  }

  /** The name under which the client is limited and listed. */
  public String publisher() {
    return publisher;
  }

  /** Decides on a publish, and counts it against its topic's limit unless it has low priority. */
  public Verdict admit(TopicName name, Demand demand, Waiting waiting) {
    Verdict verdict = admitWithoutLimit(name, demand.headers(), demand.messages());
    TopicTraffic topic = verdict.kind() == Verdict.Kind.ADMIT ? limited(name) : null;
    return topic == null ? verdict : topic.admit(demand, address, waiting);
  }

  /** Only checks for low priority. Unlike {@link #admit}, it needs no allocation per PUB. */
  public Verdict admitWithoutLimit(TopicName name, Headers headers, int messages) {
    boolean hasHeaders = !headers.jsonByOffset().isEmpty(); // ignores the partition key
    OpenTopic topic = hasHeaders ? directory.find(name) : null;
    return topic != null && topic.isLowPriority(headers, messages) ? LOW_PRIORITY : Verdict.ADMIT;
  }

  /** Delegates to {@link TopicTraffic#turnMillis}; 0 if the topic has no limit. */
  public long turnMillis(TopicName name, Demand demand) {
    TopicTraffic topic = limited(name);
    return topic == null ? 0 : topic.turnMillis(demand);
  }

  /** Whether the topic has a limit; false if this node has not opened it yet. */
  public boolean hasLimit(TopicName name) {
    return limited(name) != null;
  }

  private TopicTraffic limited(TopicName name) {
    TopicTraffic topic = name.equals(unlimited) ? null : traffic.find(name);
    if (topic != null && !topic.hasLimit()) {
      unlimited = name;
      return null;
    }
    if (topic != null) {
      // Keep the topic open on this node, so that the node learns of a changed limit even
      // if it is rejecting all publishes.
      var unused = directory.findOrOpen(name);
    }
    return topic;
  }

  public void sent(TopicName name, Headers headers, int messages, int bodyBytes) {
    TopicTraffic topic = traffic.find(name);
    if (topic != null) {
      topic.published(publisher, address, headers, messages, bodyBytes);
    }
  }

  /** Call this after handling each chunk of client input, so that changed limits take effect. */
  public void endChunk() {
    unlimited = null;
  }
}
