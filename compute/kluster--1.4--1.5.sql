\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

-- Which partitions belong together: src/definitions/placement/partition_group.h.
CREATE FUNCTION kluster.partition_group_rows(
	OUT group_id integer, OUT table_name regclass, OUT partition_name regclass, OUT shard_id bigint, OUT bounds text)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_partition_group_rows' LANGUAGE C STRICT VOLATILE;
CREATE VIEW kluster.partition_groups AS SELECT * FROM kluster.partition_group_rows();
COMMENT ON VIEW kluster.partition_groups IS 'Partitions with equal bounds of tables that are partitioned alike, and their shards.';
GRANT SELECT ON kluster.partition_groups TO PUBLIC;
