package io.herald.http.server;

import io.herald.broker.stats.ClientAuth;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;

/**
 * Who publishes or consumes on an HTTP connection, according to its latest request. Thread-safe.
 */
public final class HttpClientStats {
  /** The number of topics that are listed, because no memory is reserved for them. */
  private static final int TOPICS_MAX = 16;

  private static final int AGENT_LENGTH_MAX = 128;

  private final ClientStats stats;

  public HttpClientStats(ClientStats stats) {
    this.stats = stats;
  }

  /** Notes the caller's name and user agent, both of which may be empty. */
  public synchronized HttpClientStats identified(String caller, String userAgent) {
    if (!caller.equals(stats.auth().identity())) {
      if (!stats.auth().identity().isEmpty()) {
        stats.forgetTopics();
      }
      stats.auth(new ClientAuth(true, caller, ""));
    }
    ClientIdentity known = stats.identity();
    String agent = userAgent.substring(0, Math.min(userAgent.length(), AGENT_LENGTH_MAX));
    if (!agent.equals(known.userAgent())) {
      stats.identity(new ClientIdentity(known.clientId(), known.hostname(), agent, 0, "", ""));
    }
    return this;
  }

  public void published(TopicName topic, int messages) {
    if (stats.publishedTopics() > TOPICS_MAX) {
      stats.forgetPublished();
    }
    stats.published(topic, messages);
  }

  public void consumes(TopicName topic, ChannelName channel) {
    stats.consumes(topic, channel);
  }

  public void delivered(int messages) {
    stats.delivered(messages);
  }
}
