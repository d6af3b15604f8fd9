package io.herald.lookup.tcp;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.common.text.UntrustedJson;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.protocol.name.ServerAddress;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.stream.Stream;

/** Parses the JSON body of IDENTIFY the way Go's decoder does, and writes the response. */
final class IdentifyBody {
  private static final ObjectMapper JSON =
      new ObjectMapper(UntrustedJson.factory())
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

  /** What nsqd sends in place of a port if it listens on a path. */
  private static final int UNIX_SOCKET = -1;

  static final String UNDECODED = "E_BAD_BODY IDENTIFY failed to decode JSON body";
  private static final String INCOMPLETE = "E_BAD_BODY IDENTIFY missing fields";

  /** Herald only; nsqlookupd hands out any address. */
  private static final String BAD_ADDRESS =
      "E_BAD_BODY IDENTIFY broadcast_address, tcp_port or http_port is not valid";

  /** Responses repeat these fields for each of the producer's topics and channels. */
  private static final int TEXT_LENGTH_MAX = 255;

  /** Herald only. */
  private static final String TOO_LONG =
      "E_BAD_BODY IDENTIFY hostname, version, topology_zone or topology_region is too long";

  private IdentifyBody() {}

  /** An {@code Identify}, or the {@code Rejected} that nsqlookupd would return. */
  static LookupCommand parse(byte[] body, String remoteAddress) {
    try {
      // Decoded as text first: Go replaces invalid UTF-8, which Jackson would reject.
      JsonNode json = JSON.readTree(new String(body, StandardCharsets.UTF_8));

      if (!json.isObject() && !json.isNull()) {
        return new LookupCommand.Rejected(UNDECODED);
      }
      ProducerInfo producer = producer(json, remoteAddress);
      boolean complete =
          !producer.broadcastAddress().isEmpty()
              && producer.tcpPort() != 0
              && producer.httpPort() != 0
              && !producer.version().isEmpty();
      if (!complete) {
        return new LookupCommand.Rejected(INCOMPLETE);
      }
      if (Stream.of(
              producer.hostname(),
              producer.version(),
              producer.topologyZone(),
              producer.topologyRegion())
          .anyMatch(text -> text.length() > TEXT_LENGTH_MAX)) {
        return new LookupCommand.Rejected(TOO_LONG);
      }
      boolean isAddress =
          ServerAddress.isHost(producer.broadcastAddress())
              && isPort(producer.tcpPort())
              && isPort(producer.httpPort());
      return isAddress
          ? new LookupCommand.Identify(producer)
          : new LookupCommand.Rejected(BAD_ADDRESS);
    } catch (IOException | IllegalArgumentException e) {
      return new LookupCommand.Rejected(UNDECODED);
    }
  }

  private static boolean isPort(int number) {
    return number >= UNIX_SOCKET && number <= ServerAddress.PORT_MAX;
  }

  /** The response to IDENTIFY, with sorted keys as Go writes them. */
  static byte[] answer(LookupListener.Identity identity, int tcpPort) {
    return JSON.createObjectNode()
        .put("broadcast_address", identity.broadcastAddress())
        .put("hostname", identity.hostname())
        .put("http_port", identity.httpPort())
        .put("tcp_port", tcpPort)
        .put("version", identity.version())
        .toString()
        .getBytes(StandardCharsets.UTF_8);
  }

  private static ProducerInfo producer(JsonNode json, String remoteAddress) {
    return new ProducerInfo(
        remoteAddress,
        text(json, "hostname"),
        text(json, "broadcast_address"),
        number(json, "tcp_port"),
        number(json, "http_port"),
        text(json, "version"),
        text(json, "topology_zone"),
        text(json, "topology_region"));
  }

  private static String text(JsonNode json, String name) {
    JsonNode value = field(json, name);
    if (!value.isNull() && !value.isTextual()) {
      throw new IllegalArgumentException(name + " is not a string");
    }
    return value.asText("");
  }

  private static int number(JsonNode json, String name) {
    JsonNode value = field(json, name);
    if (!value.isNull() && !value.isInt()) {
      throw new IllegalArgumentException(name + " is not an integer");
    }
    return value.intValue();
  }

  /** Finds a field as Go does: case-insensitively, with the last occurrence winning. */
  private static JsonNode field(JsonNode json, String name) {
    JsonNode found = JSON.nullNode();
    for (Map.Entry<String, JsonNode> field : json.properties()) {
      if (field.getKey().equalsIgnoreCase(name)) {
        found = field.getValue();
      }
    }
    return found;
  }
}
