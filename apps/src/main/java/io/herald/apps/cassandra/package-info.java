/** {@code herald cassandra}: a single-node Cassandra server, for trials and tests. */
package io.herald.apps.cassandra;
