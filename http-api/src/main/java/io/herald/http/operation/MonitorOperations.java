package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Section;

/** Statistics, checks, connections and the audit log. */
public final class MonitorOperations {
  private static final String FILTERS =
      "topic?: string Only this topic.\n" + "channel?: string Only this channel.";

  public static final Operation STATS =
      Operation.nsq("GET /stats", "getStats", Access.MONITOR_OWN_TOPICS, Reach.EVERY_NODE)
          .titled(Section.MONITORING, "Get the statistics of topics, channels and clients")
          .takes(
              "format?: enum(text,json)=text The format of the response.",
              FILTERS,
              "include_clients?: boolean=true Whether to list the clients.",
              "include_mem?: boolean=true Whether to include memory statistics.",
              "local?: boolean=false With `topic` and a shared store, report only this node's partitions even if it has none.")
          .with(Part.GUARDED, "local")
          .responds(
              "200: application/json: Stats", "200: text/plain: string", "502: NODE_UNAVAILABLE");
  public static final Operation DIAGNOSIS =
      Operation.own("GET /diagnosis", "getDiagnosis", Access.MONITOR_OWN_TOPICS, Reach.NONE)
          .titled(Section.MONITORING, "Explain the backlogs of channels")
          .explained(
              "Lists one diagnosis for each channel that has a growing or old backlog, using the statistics of all nodes. Healthy channels are omitted.")
          .takes(FILTERS, "local?: boolean=false Use only this node's statistics.")
          .responds("200: Diagnoses", Shared.NO_CHANNEL, "502: NODE_UNAVAILABLE");
  public static final Operation HISTORY =
      Operation.own("GET /stats/history", "getStatsHistory", Access.MONITOR_TOPIC, Reach.TOPIC)
          .titled(Section.MONITORING, "Get past message rates and backlogs")
          .takes(
              "topic?: string[] Up to 200 topics; defaults to the whole node.",
              "channel?: string A channel. Requires exactly one topic.",
              "span?: enum(hour,day,weeks)=hour The period.",
              "points?: 1..2147483647=360 The maximum number of values in each series.",
              "others?: boolean=false Return the history that other nodes have sent to this one.",
              "without?: string[] With `others`, the nodes to omit.")
          .responds("200: StatsHistory");
  public static final Operation METRICS =
      Operation.own("GET /metrics", "getMetrics", Access.MONITOR_TOPIC, Reach.NONE)
          .titled(Section.MONITORING, "Get Prometheus metrics")
          .takes(
              FILTERS,
              "topics?: string Only topics whose whole name matches this regular expression.",
              "detail?: enum(channels,topics,totals) Series for each channel, sums for each topic, or sums for the node. Defaults to `--metrics-detail`.",
              "format?: enum(nsq_exporter) Use the metric names of nsq_exporter.")
          .responds("200: text/plain: string", "200: application/openmetrics-text: string");
  public static final Operation VERIFY =
      Operation.own("GET /verify", "verify", Access.SEARCH_TOPIC, Reach.TOPIC)
          .titled(Section.MONITORING, "Check that every message is accounted for")
          .takes(
              "topic?: TopicName The topic; defaults to all topics.",
              "idle?: boolean=true With `false` and no topic, checks only the topics that are running on this node, and starts no idle ones.")
          .responds("200: ConsistencyReport", Shared.NO_TOPIC);
  public static final Operation VERIFY_REPLICAS =
      Operation.own("GET /verify/replicas", "verifyReplicas", Access.SEARCH_NODE, Reach.EVERY_NODE)
          .titled(Section.MONITORING, "Compare the replicas")
          .takes("start?: boolean=false Start a comparison unless one is in progress.")
          .responds("200: ReplicaReport", "404: NOT_REPLICATED");
  public static final Operation AUDIT =
      Operation.own("GET /audit", "getAuditLog", Access.READ_NODE, Reach.MEMBERS)
          .titled(Section.MONITORING, "List recent administrative requests")
          .takes("limit?: 1..500=500 The maximum number of entries.")
          .responds("200: AuditLog");
  public static final Operation CONNECTIONS =
      Operation.own("GET /connections", "listConnections", Access.MONITOR_OWN_TOPICS, Reach.CLIENTS)
          .titled(Section.CONNECTIONS, "List the connections of publishers and consumers")
          .explained(
              "Covers this node's TCP connections, and its open HTTP connections that have published or consumed. A caller that is limited to some topics sees those that use any of them.")
          .takes(
              "topic?: TopicName Only connections that use this topic.",
              "contains?: string Only connections with this text in their client ID, identity, hostname, address, user agent, topics or `TOPIC/CHANNEL`, ignoring case.",
              "limit?: 1..1000=100 The maximum number of connections.")
          .responds("200: ConnectionList");
  public static final Operation CLOSE_CONNECTION =
      Operation.own("POST /connection/close", "closeConnection", Access.ADMIN_ANY, Reach.CLIENTS)
          .titled(Section.CONNECTIONS, "Close a connection")
          .explained(
              "Its messages in flight are delivered again. A caller that is limited to some topics may close only a connection that uses no others.")
          .takes("id: string The ID from `/connections`.")
          .responds("200: Connection", "404: CONNECTION_NOT_FOUND")
          .auditedAs("close", "closed", "a connection");

  private MonitorOperations() {}
}
