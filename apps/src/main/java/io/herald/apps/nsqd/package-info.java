/**
 * Imports the topics, channels and messages that nsqd has left in its data directory. {@link
 * io.herald.apps.nsqd.NsqdImport} is the entry point. Nothing here writes to a file of nsqd.
 */
package io.herald.apps.nsqd;
