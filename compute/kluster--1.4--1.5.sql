\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

-- Which partitions belong together: src/definitions/placement/partition_group.h.
CREATE FUNCTION kluster.partition_group_rows(
	OUT group_id integer, OUT table_name regclass, OUT partition_name regclass, OUT shard_id bigint, OUT bounds text)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_partition_group_rows' LANGUAGE C STRICT VOLATILE;
CREATE VIEW kluster.partition_groups AS SELECT * FROM kluster.partition_group_rows();
COMMENT ON VIEW kluster.partition_groups IS 'Partitions with equal bounds of tables that are partitioned alike, and their shards.';
GRANT SELECT ON kluster.partition_groups TO PUBLIC;

-- Reads from replicas.
CREATE FUNCTION kluster.node_reads(
	measures boolean, OUT node_id bigint, OUT ro_weight smallint, OUT reads bigint, OUT lag interval, OUT left_out text)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_show_replicas' LANGUAGE C STRICT VOLATILE;

CREATE VIEW kluster.replicas AS
	SELECT n.shard_id, r.node_id, n.host, n.port, n.is_primary, r.ro_weight, r.reads, r.lag, r.left_out
		FROM kluster.node_reads(true) r JOIN kluster.shard_nodes() n ON n.id = r.node_id;
COMMENT ON VIEW kluster.replicas IS 'The storage nodes, their lag, and why they cannot serve a read of this session.';
GRANT SELECT ON kluster.replicas TO PUBLIC;

-- The weights of earlier versions belong to one database of one compute node, so they cannot become those of the cluster by
-- themselves. pg_shard_node shows them, without effect as before, until the node gets a weight.
CREATE TABLE kluster.former_ro_weights AS TABLE kluster.ro_weights;
REVOKE ALL ON kluster.former_ro_weights FROM PUBLIC;

-- From now on this table has a weight only until the commit of its transaction.
DELETE FROM kluster.ro_weights;

CREATE FUNCTION kluster.store_ro_weights(nodes bigint[], weights smallint[]) RETURNS void
	AS 'MODULE_PATHNAME', 'kluster_store_weights' LANGUAGE C STRICT VOLATILE;
REVOKE ALL ON FUNCTION kluster.store_ro_weights(bigint[], smallint[]) FROM PUBLIC;

CREATE FUNCTION kluster.send_ro_weights() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM kluster.store_ro_weights(array_agg(node_id), array_agg(weight)) FROM kluster.ro_weights;
	DELETE FROM kluster.former_ro_weights WHERE node_id IN (SELECT node_id FROM kluster.ro_weights);
	DELETE FROM kluster.ro_weights;
	RETURN NULL;
END $$;
REVOKE ALL ON FUNCTION kluster.send_ro_weights() FROM PUBLIC;

CREATE CONSTRAINT TRIGGER send_ro_weights AFTER INSERT ON kluster.ro_weights DEFERRABLE INITIALLY DEFERRED
	FOR EACH ROW EXECUTE FUNCTION kluster.send_ro_weights();

SET LOCAL allow_system_table_mods = on;

CREATE OR REPLACE VIEW pg_catalog.pg_shard_node AS
	SELECT n.id::oid AS id, n.port, n.shard_id::oid AS shard_id, 0::oid AS svr_node_id,
			COALESCE(w.weight, NULLIF(r.ro_weight, 0::smallint), f.weight, 0::smallint) AS ro_weight,
			0::smallint AS ping, 0::smallint AS latency, NULL::name AS user_name, n.host AS hostaddr, NULL::text AS passwd,
			NULL::timestamptz AS when_created
		FROM kluster.shard_nodes() n JOIN kluster.node_reads(false) r ON r.node_id = n.id
			LEFT JOIN kluster.ro_weights w ON w.node_id = n.id LEFT JOIN kluster.former_ro_weights f ON f.node_id = n.id;
