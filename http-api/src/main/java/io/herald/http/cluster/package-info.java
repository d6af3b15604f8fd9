/**
 * Requests that involve several nodes: {@code cluster=true} on port 4151, and all that the console
 * shows and changes. Each request to a node has its sender's credentials.
 */
package io.herald.http.cluster;
