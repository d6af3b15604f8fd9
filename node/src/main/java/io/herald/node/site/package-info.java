/**
 * What the nodes of a site agree on through heartbeats: their settings, the data format, a freeze
 * and the last backup.
 */
package io.herald.node.site;
