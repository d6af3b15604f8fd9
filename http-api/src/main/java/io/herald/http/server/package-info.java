/** Sockets, TLS and HTTP/1.1, independent of the endpoints. Start reading at {@code HttpServer}. */
package io.herald.http.server;
