/** Herald's HTTP clients: {@code WebClient} does not block, and {@code UrlDialer} does. */
package io.herald.common.http;
