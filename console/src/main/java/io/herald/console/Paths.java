package io.herald.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.http.stats.ChannelSum;
import java.net.URLDecoder;
import java.net.URLEncoder;

/** Encodes and decodes names in URLs. */
final class Paths {
  private Paths() {}

  static String encode(String name) {
    return URLEncoder.encode(name, UTF_8).replace("+", "%20");
  }

  static String decode(String segment) {
    return URLDecoder.decode(segment.replace("+", "%2B"), UTF_8);
  }

  /** The path of a topic's page, relative to the console's root. */
  static String topic(String name) {
    return "topics/" + encode(name);
  }

  static String channel(ChannelSum row) {
    return channel(row.topic(), row.channel());
  }

  static String channel(String topic, String channel) {
    return topic(topic) + "/" + encode(channel);
  }

  static String node(String name) {
    return "nodes/" + encode(name);
  }
}
