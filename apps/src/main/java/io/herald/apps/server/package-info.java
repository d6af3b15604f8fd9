/** Commands that run a server: a node, a local cluster, nsqlookupd or nsqadmin. */
package io.herald.apps.server;
