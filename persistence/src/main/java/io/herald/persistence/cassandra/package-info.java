/**
 * The Cassandra store: connection, startup checks, schema, and the configuration of
 * akka-persistence-cassandra. For the ownership rules, see {@code persistence.lease}.
 */
package io.herald.persistence.cassandra;
