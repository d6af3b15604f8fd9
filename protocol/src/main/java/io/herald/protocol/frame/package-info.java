/** The frames that a server sends: responses, errors and messages. */
package io.herald.protocol.frame;
