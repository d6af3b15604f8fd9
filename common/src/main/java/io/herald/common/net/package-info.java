/** What all TCP connections have in common: trying a name's addresses, and keepalive. */
package io.herald.common.net;
