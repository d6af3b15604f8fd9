/**
 * Request routing: {@link io.herald.http.route.RouteTable} finds the endpoint, {@link
 * io.herald.http.route.HttpGate} checks the caller, and {@link io.herald.http.route.AuditLog}
 * records changes.
 */
package io.herald.http.route;
