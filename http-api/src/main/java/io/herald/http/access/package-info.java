/**
 * HTTP callers: the {@code --http-auth-file} with their roles, topics and credentials. This package
 * does not depend on HTTP itself; {@link io.herald.http.route.HttpGate} looks up the caller of each
 * request.
 */
package io.herald.http.access;
