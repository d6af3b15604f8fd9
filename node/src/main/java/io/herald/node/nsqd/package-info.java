/**
 * Imports the topics, channels and messages that nsqd has left in its data directory. {@link
 * io.herald.node.nsqd.NsqdImport} does the work, for a starting node and for {@code herald import}.
 * Nothing here modifies nsqd's files.
 */
package io.herald.node.nsqd;
