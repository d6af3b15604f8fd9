package io.herald.persistence.timeline;

import io.herald.persistence.serialization.Codec;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The trace events since the last write.
 *
 * @param entries in chronological order
 * @param entriesMax the number of entries that the timeline retains from now on; the oldest are
 *     evicted first
 */
public record TimelineAppended(List<TimelineEntry> entries, int entriesMax) {
  /**
   * The encoding, which stores each client once.
   *
   * <pre>
   *   entriesMax  count { clientId  remoteAddress }
   *   count { offset - previous offset (signed)  at - previous at (signed)  event  attempts  client }
   * </pre>
   *
   * <p>{@code client} is a one-based index into the client list; 0 means none.
   */
  public static final Codec<TimelineAppended> CODEC =
      new Codec<>(TimelineAppended::write, TimelineAppended::read, null);

  public TimelineAppended {
    entries = List.copyOf(entries);
  }

  private record Client(String id, String address) {
    static final Client NONE = new Client("", "");

    static Client of(TimelineEntry entry) {
      return new Client(entry.clientId(), entry.remoteAddress());
    }
  }

  private static final int BYTES_PER_ENTRY = 5; // minimum encoded size
  private static final int BYTES_PER_CLIENT = 2; // minimum encoded size

  private static void write(TimelineAppended appended, VarintWriter out) {
    Map<Client, Integer> clients = new LinkedHashMap<>();
    for (TimelineEntry entry : appended.entries()) {
      Client client = Client.of(entry);
      if (!client.equals(Client.NONE)) {
        clients.putIfAbsent(client, clients.size() + 1);
      }
    }
    out.unsigned(appended.entriesMax());
    out.unsigned(clients.size());
    for (Client client : clients.keySet()) {
      out.text(client.id());
      out.text(client.address());
    }
    out.unsigned(appended.entries().size());
    long offset = 0;
    long at = 0;
    for (TimelineEntry entry : appended.entries()) {
      out.signed(entry.offset() - offset);
      out.signed(entry.atMillis() - at);
      out.unsigned(entry.event().code());
      out.unsigned(entry.attempts());
      out.unsigned(clients.getOrDefault(Client.of(entry), 0));
      offset = entry.offset();
      at = entry.atMillis();
    }
  }

  private static TimelineAppended read(VarintReader in) {
    int entriesMax = Math.toIntExact(in.unsigned());
    List<Client> clients = new ArrayList<>();
    clients.add(Client.NONE);
    for (int left = in.count(BYTES_PER_CLIENT); left > 0; left--) {
      clients.add(new Client(in.text(), in.text()));
    }
    List<TimelineEntry> entries = new ArrayList<>();
    long offset = 0;
    long at = 0;
    for (int left = in.count(BYTES_PER_ENTRY); left > 0; left--) {
      offset += in.signed();
      at += in.signed();
      MessageEvent event = MessageEvent.of(in.unsigned());
      int attempts = Math.toIntExact(in.unsigned());
      Client client = client(clients, in.unsigned());
      entries.add(new TimelineEntry(offset, at, event, attempts, client.id(), client.address()));
    }
    return new TimelineAppended(entries, entriesMax);
  }

  private static Client client(List<Client> clients, long index) {
    if (index >= clients.size()) {
      throw new IllegalArgumentException(
          "an entry refers to client " + index + ", which is not listed");
    }
    return clients.get((int) index);
  }
}
