/**
 * Who a client is and what it may do, on every port. {@link io.herald.broker.auth.Authenticator}
 * turns credentials into a {@link io.herald.broker.auth.Caller}, from the callers file ({@code
 * --auth-file}), nsqd's auth servers ({@code --auth-http-address}), or else {@link
 * io.herald.broker.auth.DefaultAccess}. Each port then asks that caller for the role that an
 * operation needs. Any failure denies access.
 */
package io.herald.broker.auth;
