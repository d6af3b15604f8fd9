/**
 * The declarations of the HTTP operations, from which the routes, the OpenAPI documents,
 * forwarding, the audit page and the requests of commands follow. They depend on no server, because
 * commands load them.
 */
package io.herald.http.operation;
