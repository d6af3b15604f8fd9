/**
 * How commands call a running node over HTTP.
 *
 * <pre>
 * command ─► NodeClient ─► RequestTarget ─► the node; a failure is a one-line NodeException
 * </pre>
 */
package io.herald.apps.api;
