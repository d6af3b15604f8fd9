/**
 * AUTH: auth servers decide which clients may publish and subscribe (nsqd's auth server protocol).
 * {@link io.herald.broker.auth.AuthServers} queries them over HTTP, and {@link
 * io.herald.broker.auth.AuthGrant} is the result. The connection suspends command processing during
 * a query. Any failure denies access.
 */
package io.herald.broker.auth;
