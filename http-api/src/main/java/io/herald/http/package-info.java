/**
 * The HTTP endpoints of nsqd (4151) and nsqlookupd (4161). Below them are the packages {@code
 * route}, {@code server} and {@code answer}, each of which knows only those behind it.
 *
 * <pre>
 * HttpServer ─► HttpSite: NsqdRoutes │ LookupRoutes ─► RouteTable ─► HttpGate ─► handler ─► Answer
 *     │                      │              └─► LookupRegistry            └─► CallerFile, AuditLog
 *     │                      └─► Broker (publish, actions, live counters)
 *     └─ per connection: HttpsStart ─► SocketStage ─► RequestFraming ─► Akka's HTTP ─► ConnectionGuard
 * </pre>
 *
 * <p>A message's path: a connection that only publishes is a {@link
 * io.herald.http.server.FastPathConnection}, which hands its messages to the broker without all
 * this. Anything but a plain publish takes the long way: {@link io.herald.http.PublishRoutes} waits
 * for memory in {@link io.herald.config.ClientMemory}, cuts the body into messages while it
 * arrives, and hands them to {@link io.herald.broker.Broker#publish}.
 *
 * <p>Callers are checked first, even before the path: each route declares its {@link
 * io.herald.http.route.Access}, and {@link io.herald.http.route.HttpGate} compares it with the
 * caller's roles and topics. With {@code --http-auth=none} every caller has access. Every use of an
 * administrative route is written to the {@link io.herald.http.route.AuditLog}.
 *
 * <p>Sockets have event loops of their own ({@link io.herald.http.server.HttpServer}). Everything
 * else runs on {@code herald.http-dispatcher} and nothing on the default dispatcher, which is the
 * broker's event loop: stages of the broker are left with {@code ...Async(..., executor)}.
 *
 * <p>Where the answers differ from nsqd's is in docs/differences-from-nsqd.md.
 */
package io.herald.http;
