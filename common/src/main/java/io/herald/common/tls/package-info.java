/** TLS code that the broker and its clients share. */
package io.herald.common.tls;
