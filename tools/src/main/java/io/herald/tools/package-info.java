/** The commands that move messages: {@code herald pipe} and the NSQ utilities. */
package io.herald.tools;
