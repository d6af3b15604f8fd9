/** Topic and channel names, and their validation rules. */
package io.herald.protocol.name;
