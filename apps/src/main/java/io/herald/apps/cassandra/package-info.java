/**
 * {@code herald cassandra}: a single-node Cassandra server, for trying Herald out and for tests.
 */
package io.herald.apps.cassandra;
