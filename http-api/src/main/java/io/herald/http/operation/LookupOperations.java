package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Port;
import io.herald.http.operation.Operation.Section;

/** The API of nsqlookupd. */
public final class LookupOperations {
  private static final String ACCESS =
      "access?: enum(r,w)=r `r` lists the nodes to consume from, and `w` those to publish to.\n"
          + "nsqds?: boolean=true Include the nsqds that are registered with the cluster; always true with `metainfo=true`.";

  public static final Operation LOOKUP =
      Operation.nsq("GET /lookup", "lookUp", Access.FIND_TOPIC, Reach.NONE)
          .on(Port.RELAYED)
          .titled(Section.DISCOVERY, "Find the nodes of a topic")
          .takes(
              Shared.TOPIC,
              ACCESS,
              "standby?: boolean=false With a shared store, list at least two nodes, so that a consumer stays connected during a failover.",
              "metainfo?: boolean=false Add `partitions` and `meta` for Youzan's clients.",
              "partition?: 0..32767 With `metainfo=true`, list only this partition.")
          .with(Part.GUARDED, "standby")
          .responds("200: Lookup", Shared.NO_TOPIC);
  public static final Operation TOPICS =
      Operation.nsq("GET /topics", "listTopics", Access.KNOWN, Reach.NONE)
          .on(Port.RELAYED)
          .titled(Section.DISCOVERY, "List the caller's topics")
          .responds("200: TopicList")
          .with(Part.FIELDS, "topics: string[]");
  public static final Operation CHANNELS =
      Operation.nsq("GET /channels", "listChannels", Access.FIND_CHANNELS, Reach.NONE)
          .on(Port.LOOKUP)
          .titled(Section.DISCOVERY, "List a topic's channels")
          .explained(
              "A request from the address of an nsqd that is registered with this node needs no token.")
          .takes(Shared.TOPIC)
          .responds("200: ChannelList")
          .with(Part.FIELDS, "channels: string[]");
  public static final Operation NODES =
      Operation.nsq("GET /nodes", "listNodes", Access.KNOWN, Reach.NONE)
          .on(Port.RELAYED)
          .titled(Section.DISCOVERY, "List the nodes and their topics")
          .takes(ACCESS)
          .responds("200: NodeList");
  public static final Operation LOOKUPS =
      Operation.youzan("GET /listlookup", "listLookups", Access.KNOWN, Reach.NONE)
          .on(Port.LOOKUP)
          .titled(Section.DISCOVERY, "List the lookup servers, which is only this node")
          .responds("200: LookupList");
  public static final Operation CREATE_TOPIC =
      Operation.nsq("POST /topic/create", "registerTopic", Access.MANAGE_TOPIC, Reach.NONE)
          .on(Port.LOOKUP)
          .titled(Section.REGISTRY, "Register a topic name")
          .takes(
              Shared.TOPIC,
              "partition_num?: 1..1024 Creates the topic on this node with this number of partitions, as in Youzan's NSQ.",
              "orderedmulti?: boolean=false With `partition_num`, whether the topic is ordered.")
          .with(Part.GUARDED, "ordered", "partitions")
          .responds("503: REGISTRY_FULL");
  public static final Operation CREATE_CHANNEL =
      Operation.nsq("POST /channel/create", "registerChannel", Access.MANAGE_TOPIC, Reach.NONE)
          .on(Port.LOOKUP)
          .titled(Section.REGISTRY, "Register a channel name")
          .takes(Shared.CHANNEL)
          .with(Part.GUARDED, "from", "dry_run", "CHANNEL_SETTINGS")
          .responds("503: REGISTRY_FULL");
  public static final Operation DELETE_TOPIC =
      Operation.nsq("POST /topic/delete", "unregisterTopic", Access.MANAGE_TOPIC, Reach.NONE)
          .on(Port.LOOKUP)
          .titled(Section.REGISTRY, "Remove a topic from the registry")
          .takes(Shared.TOPIC)
          .with(Part.GUARDED, "dry_run");
  public static final Operation DELETE_CHANNEL =
      Operation.nsq("POST /channel/delete", "unregisterChannel", Access.MANAGE_TOPIC, Reach.NONE)
          .on(Port.LOOKUP)
          .titled(Section.REGISTRY, "Remove a channel from the registry")
          .takes(Shared.CHANNEL)
          .with(Part.GUARDED, "dry_run")
          .responds("404: CHANNEL_NOT_FOUND");
  public static final Operation TOMBSTONE =
      Operation.nsq("POST /topic/tombstone", "tombstoneTopic", Access.MANAGE_TOPIC, Reach.REGISTRY)
          .on(Port.LOOKUP)
          .titled(Section.REGISTRY, "Temporarily hide one node of a topic from lookups")
          .takes(Shared.TOPIC, "node: string The node, as `BROADCAST_ADDRESS:HTTP_PORT`.")
          .with(Part.GUARDED, "dry_run")
          .responds("503: REGISTRY_FULL")
          .auditedAs("hide", "hid", "%s on a node");
  public static final Operation INFO =
      Operation.nsq("GET /info", "getInfo", Access.MONITOR_ANY, Reach.NONE)
          .on(Port.LOOKUP)
          .titled(Section.NODE, "Get the NSQ version that the node implements")
          .responds("200: LookupInfo")
          .with(Part.FIELDS, "version: string");
  public static final Operation REGISTRY =
      Operation.nsq("GET /debug", "dumpRegistry", Access.MONITOR_NODE, Reach.NONE)
          .on(Port.LOOKUP)
          .titled(Section.DIAGNOSTICS, "Show the whole registry")
          .responds(
              "200: Registration[]{} The nodes of each registration, by `CATEGORY:TOPIC:CHANNEL`.");
  public static final Operation DIAGNOSTICS =
      Operation.nsq("GET /debug/pprof", "listDiagnostics", Access.MANAGE_NODE, Reach.NONE)
          .on(Port.LOOKUP)
          .titled(Section.DIAGNOSTICS, "List the diagnostic pages")
          .responds("200: text/html: string");

  private LookupOperations() {}
}
