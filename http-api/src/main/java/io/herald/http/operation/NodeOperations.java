package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Port;
import io.herald.http.operation.Operation.Section;

/** A node's health, settings and process. */
public final class NodeOperations {
  private static final String LOGGER =
      "logger?: string For `log_level`, a class or package name; defaults to the root logger.";

  public static final Operation PING =
      Operation.nsq("GET /ping", "ping", Access.OPEN, Reach.NONE)
          .on(Port.BOTH)
          .titled(Section.HEALTH, "Check the node's health")
          .explained("An unhealthy node returns 500 with the text `NOK - REASON`.")
          .responds("200: text/plain: string `OK`.", "500: text/plain: string `NOK - REASON`.");
  public static final Operation READY =
      Operation.own("GET /ready", "checkReady", Access.OPEN, Reach.NONE)
          .on(Port.BOTH)
          .titled(Section.HEALTH, "Check whether the node should receive traffic")
          .takes(
              "access?: enum(r,w)=r With `w`, the node must also accept publishes, which it does not with a full disk.")
          .responds("200: Readiness", "503: NOT_READY");
  public static final Operation ALIVE =
      Operation.own("GET /alive", "checkAlive", Access.OPEN, Reach.NONE)
          .on(Port.BOTH)
          .titled(Section.HEALTH, "Check whether the process is responding")
          .responds("200: Liveness", "503: NOT_ALIVE");
  public static final Operation INFO =
      Operation.nsq("GET /info", "getInfo", Access.MONITOR_ANY, Reach.TOPIC)
          .titled(Section.NODE, "Get the node's version, addresses and limits")
          .responds("200: NodeInfo");

  /** It precedes {@link #SET_OPTION}, because only this option has a sentence on the audit page. */
  public static final Operation SET_LOG_LEVEL =
      Operation.nsq("PUT /config/log_level", "setLevel", Access.MANAGE_NODE, Reach.MEMBERS)
          .on(Port.CONSOLE)
          .with(Part.BODY, "text/plain: string")
          .auditedAs("set", "set", "the log level");

  public static final Operation LOG_LEVEL =
      Operation.nsq("GET /config/log_level", "getLevel", Access.MONITOR_NODE, Reach.EVERY_NODE)
          .on(Port.CONSOLE);
  public static final Operation OPTION =
      Operation.nsq("GET /config/{option}", "getOption", Access.MONITOR_NODE, Reach.EVERY_NODE)
          .titled(Section.NODE, "Get a setting of the node")
          .with(Part.PATH, "option: string The name with underscores, such as `log_level`.")
          .takes(LOGGER)
          .with(Part.GUARDED, "logger")
          .responds("200: application/json: number|boolean|any[]", "200: text/plain: string");
  public static final Operation SET_OPTION =
      Operation.nsq("PUT /config/{option}", "setOption", Access.MANAGE_NODE, Reach.MEMBERS)
          .titled(Section.NODE, "Change a setting of the node until it restarts")
          .with(Part.PATH, "option: enum(log_level,nsqlookupd_tcp_addresses) The setting.")
          .takes(LOGGER)
          .with(Part.GUARDED, "logger")
          .with(
              Part.BODY,
              "text/plain: string `debug`, `info`, `warn`, `error`, `fatal` or `reset`; or a JSON array of addresses.")
          .responds("200: integer|string[] The new value.", "413: INVALID_VALUE");
  public static final Operation OPENAPI =
      Operation.own("GET /openapi.json", "getOpenApi", Access.KNOWN, Reach.NONE)
          .on(Port.BOTH)
          .titled(Section.NODE, "Get the OpenAPI description of this port")
          .takes(
              "scope?: enum(node,cluster)=node With `cluster`, describes the operations as they are with `cluster=true`.")
          .responds("200: any{}");
  public static final Operation SET_YOUZAN_LOG_LEVEL =
      Operation.youzan("POST /loglevel/set", "setLogLevel", Access.MANAGE_NODE, Reach.NONE)
          .on(Port.BOTH)
          .titled(Section.NODE, "Set the log level by number")
          .takes("loglevel: 0..4 0 is error, 1 is warn, 2 is info, and 3 and 4 are debug.");
  public static final Operation DIAGNOSTICS =
      Operation.nsq("GET /debug/pprof/", "listDiagnostics", Access.MANAGE_NODE, Reach.NONE)
          .titled(Section.DIAGNOSTICS, "List the diagnostic pages")
          .responds("200: text/html: string");
  public static final Operation BLOCK_RATE =
      Operation.nsq("PUT /debug/setblockrate", "setBlockRate", Access.MANAGE_NODE, Reach.NONE)
          .titled(Section.DIAGNOSTICS, "Turn lock contention monitoring on or off")
          .takes("rate: integer A positive number turns it on.")
          .responds("400: text/plain: string The rate is not a number.");
  public static final Operation FREE_MEMORY =
      Operation.nsq("POST /debug/freememory", "freeMemory", Access.MANAGE_NODE, Reach.NONE)
          .titled(Section.DIAGNOSTICS, "Run the garbage collector");
  public static final Operation PROFILE =
      Operation.nsq("GET /debug/pprof/profile", "recordProfile", Access.MANAGE_NODE, Reach.NONE)
          .on(Port.BOTH)
          .titled(Section.DIAGNOSTICS, "Record the JVM with Java Flight Recorder")
          .takes("seconds?: integer=30 The duration, which is clamped to between 1 and 50.")
          .responds(
              "200: application/octet-stream: binary A `.jfr` file.",
              "503: PROFILE_RUNNING PROFILE_UNAVAILABLE");
  public static final Operation HEAP =
      Operation.nsq("GET /debug/pprof/heap", "getHeapUsage", Access.MANAGE_NODE, Reach.NONE)
          .on(Port.BOTH)
          .titled(Section.DIAGNOSTICS, "Show memory pools and garbage collectors")
          .takes(
              "histogram?: boolean=false Also count the instances of each class, which pauses the JVM.")
          .with(Part.GUARDED, "histogram")
          .responds("200: text/plain: string");
  public static final Operation THREADS =
      Operation.nsq("GET /debug/pprof/goroutine", "getThreadDump", Access.MANAGE_NODE, Reach.NONE)
          .on(Port.BOTH)
          .titled(Section.DIAGNOSTICS, "Show all threads with their stacks")
          .responds("200: text/plain: string");

  private NodeOperations() {}
}
