/**
 * The HTTP endpoints of nsqd (4151) and nsqlookupd (4161). They build on the packages {@code
 * route}, {@code server} and {@code response}, each of which depends only on the ones after it.
 *
 * <pre>
 * HttpServer ─► HttpSite: NsqdRoutes │ LookupRoutes ─► RouteTable ─► HttpGate ─► handler ─► response
 *     │                      │              └─► LookupRegistry            └─► CallerFile, AuditLog
 *     │                      └─► Broker (publish, actions, live counters)
 *     └─ per connection: HttpsStart ─► SocketStage ─► RequestFraming ─► Akka HTTP ─► ConnectionGuard
 * </pre>
 *
 * <p>A connection that only publishes or consumes is served by {@link
 * io.herald.http.server.FastPathConnection}, which bypasses Akka HTTP and passes simple publishes
 * straight to the broker. For any other publish, {@link io.herald.http.PublishRoutes} waits for
 * memory in {@link io.herald.cluster.runtime.ClientMemory}, splits the body into messages as it
 * arrives, and passes them to {@link io.herald.broker.Broker#publish}.
 *
 * <p>Callers are checked first, even before the path: each operation declares its {@link
 * io.herald.http.operation.Access}, and {@link io.herald.http.route.HttpGate} compares it with the
 * caller's roles and topics. With {@code --auth=none} every caller has access. Every use of an
 * administrative route is written to the {@link io.herald.http.route.AuditLog}.
 *
 * <p>Query parameters are checked next, against the {@link io.herald.http.operation.Operation},
 * which is also served as OpenAPI.
 *
 * <p>Sockets have dedicated event loops ({@link io.herald.http.server.HttpServer}), which also run
 * the quick steps of the fast path's requests. Everything else runs on {@code
 * herald.http-dispatcher}. Nothing may run on the default dispatcher, which is the broker's event
 * loop, so stages returned by the broker are continued with {@code ...Async(..., executor)}.
 *
 * <p>docs/differences-from-nsqd.md lists where the responses differ from nsqd's.
 */
package io.herald.http;
