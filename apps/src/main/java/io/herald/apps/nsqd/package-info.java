/**
 * Imports the topics, channels and messages that nsqd has left in its data directory. {@link
 * io.herald.apps.nsqd.NsqdImport} is the entry point. Nothing here modifies nsqd's files.
 */
package io.herald.apps.nsqd;
