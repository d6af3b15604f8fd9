-- Version 1 of Herald's schema: the tables of akka-persistence-cassandra 1.1.1 and of the leases.
-- "herald schema apply" creates the keyspace and runs this; "herald schema show" prints it.

CREATE TABLE IF NOT EXISTS ${keyspace}.messages (
  persistence_id text,
  partition_nr bigint,
  sequence_nr bigint,
  timestamp timeuuid,
  timebucket text,
  writer_uuid text,
  ser_id int,
  ser_manifest text,
  event_manifest text,
  event blob,
  meta_ser_id int,
  meta_ser_manifest text,
  meta blob,
  tags set<text>,
  PRIMARY KEY ((persistence_id, partition_nr), sequence_nr, timestamp)
) WITH compaction = {'class': 'SizeTieredCompactionStrategy'};

CREATE TABLE IF NOT EXISTS ${keyspace}.metadata (
  persistence_id text PRIMARY KEY,
  deleted_to bigint,
  properties map<text, text>
);

CREATE TABLE IF NOT EXISTS ${keyspace}.all_persistence_ids (
  persistence_id text PRIMARY KEY
);

CREATE TABLE IF NOT EXISTS ${keyspace}.snapshots (
  persistence_id text,
  sequence_nr bigint,
  timestamp bigint,
  ser_id int,
  ser_manifest text,
  snapshot_data blob,
  snapshot blob,
  meta_ser_id int,
  meta_ser_manifest text,
  meta blob,
  PRIMARY KEY (persistence_id, sequence_nr)
) WITH CLUSTERING ORDER BY (sequence_nr DESC)
  AND compaction = {'class': 'SizeTieredCompactionStrategy'};

-- One row per node process. A live node keeps incrementing renewals.
CREATE TABLE IF NOT EXISTS ${keyspace}.sessions (
  session text PRIMARY KEY,
  node text,
  renewals bigint
);

-- The row 'shards' lists the leader of each shard. Its epoch increases with each change.
CREATE TABLE IF NOT EXISTS ${keyspace}.ownerships (
  key text PRIMARY KEY,
  epoch bigint,
  owner text
);

-- Written last: the schema is complete once its version exists.
CREATE TABLE IF NOT EXISTS ${keyspace}.schema_version (
  part text PRIMARY KEY,
  version int
);
