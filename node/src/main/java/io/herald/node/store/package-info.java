/** How a node opens, recovers and closes each of the three stores. */
package io.herald.node.store;
