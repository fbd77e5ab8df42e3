\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

--
-- Statistics of statements
--

--
-- Sessions and lock waits
--

--
-- Sizes of tables and indexes
--

-- src/read/sizes/size_calls.c. PostgreSQL decides about parallel plans before it replaces the calls.
DO $$
DECLARE
	f record;
BEGIN
	FOR f IN SELECT * FROM (VALUES
		('pg_relation_size', 'regclass', 'kluster_relation_size'),
		('pg_relation_size', 'regclass, text', 'kluster_relation_size'),
		('pg_table_size', 'regclass', 'kluster_table_size'),
		('pg_indexes_size', 'regclass', 'kluster_indexes_size'),
		('pg_total_relation_size', 'regclass', 'kluster_total_relation_size'),
		('pg_database_size', 'oid', 'kluster_database_size_oid'),
		('pg_database_size', 'name', 'kluster_database_size_name')) AS functions (name, arguments, symbol)
	LOOP
		EXECUTE format('CREATE FUNCTION kluster.%I(%s) RETURNS bigint AS %L, %L LANGUAGE C STRICT VOLATILE PARALLEL RESTRICTED',
			f.name, f.arguments, 'MODULE_PATHNAME', f.symbol);
		EXECUTE format('ALTER FUNCTION pg_catalog.%I(%s) PARALLEL RESTRICTED SUPPORT kluster.cluster_support', f.name, f.arguments);
	END LOOP;
END $$;

-- A size that is unknown makes the sum unknown.
CREATE VIEW kluster.table_sizes AS
	SELECT c.oid::regclass AS table_name, s.partitions, s.total_bytes - s.index_bytes AS table_bytes, s.index_bytes, s.total_bytes
	FROM pg_catalog.pg_class c
	JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace,
	LATERAL (
		SELECT count(*) FILTER (WHERE relid <> c.oid)::integer AS partitions,
			CASE WHEN count(*) = count(indexes) THEN sum(indexes)::bigint END AS index_bytes,
			CASE WHEN count(*) = count(total) THEN sum(total)::bigint END AS total_bytes
		FROM (SELECT relid, pg_catalog.pg_indexes_size(relid) AS indexes, pg_catalog.pg_total_relation_size(relid) AS total
			FROM (SELECT relid FROM pg_catalog.pg_partition_tree(c.oid) WHERE isleaf
				UNION ALL SELECT c.oid WHERE c.relkind <> 'p') AS stored) AS sizes) AS s
	WHERE c.relkind IN ('r', 'p', 'm') AND NOT c.relispartition AND NOT pg_catalog.pg_is_other_temp_schema(n.oid)
		AND n.nspname NOT IN ('pg_catalog', 'information_schema', 'kluster');
COMMENT ON VIEW kluster.table_sizes IS 'The size of each table, with its partitions.';
GRANT SELECT ON kluster.table_sizes TO PUBLIC;
