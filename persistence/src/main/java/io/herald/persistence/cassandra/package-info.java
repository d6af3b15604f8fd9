/**
 * The Cassandra store: connection, startup checks, schema, and the configuration of
 * akka-persistence-cassandra. For the leadership rules, see {@code cluster.lease}.
 */
package io.herald.persistence.cassandra;
