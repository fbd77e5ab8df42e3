\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

--
-- Statistics of statements
--

CREATE FUNCTION kluster.statements(
	since timestamptz DEFAULT now() - interval '1 hour', until timestamptz DEFAULT now(),
	OUT id text, OUT database text, OUT role text, OUT query text, OUT calls bigint, OUT errors bigint,
	OUT total_ms float8, OUT p50_ms float8, OUT p99_ms float8, OUT max_ms float8,
	OUT rows bigint, OUT shard_rows_read bigint, OUT round_trips bigint, OUT reads_too_much boolean,
	OUT compute_nodes text[], OUT last_error text, OUT shard_rows_estimated boolean)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_statements' LANGUAGE C VOLATILE;
COMMENT ON FUNCTION kluster.statements(timestamptz, timestamptz) IS
	'The statements of all compute nodes that have ended in a period, by total time.';

CREATE FUNCTION kluster.statement_plan(
	id text, OUT plan text, OUT example text, OUT duration_ms float8, OUT captured_at timestamptz, OUT compute_node text)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_statement_plan' LANGUAGE C STRICT VOLATILE ROWS 1;
COMMENT ON FUNCTION kluster.statement_plan(text) IS 'The plan and the values of a slow call of a statement.';

CREATE FUNCTION kluster.statement_totals(
	OUT calls bigint, OUT errors bigint, OUT total_ms float8, OUT bounds_ms float8[], OUT counts bigint[])
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_statement_totals' LANGUAGE C STRICT VOLATILE ROWS 1;
COMMENT ON FUNCTION kluster.statement_totals() IS
	'All statements of this compute node since its start, with a histogram of their durations.';

--
-- Sessions and lock waits
--

-- src/sessions/picture.h
CREATE FUNCTION kluster.session_rows(
	OUT session integer, OUT compute_node text, OUT pid integer, OUT database text, OUT role text, OUT application text,
	OUT client text, OUT state text, OUT backend_start timestamptz, OUT transaction_start timestamptz, OUT query_start timestamptz,
	OUT query text, OUT waits_for text, OUT wait_place text, OUT wait_object text, OUT wait_start timestamptz, OUT blocked_by integer[])
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_session_rows' LANGUAGE C STRICT VOLATILE ROWS 100;
CREATE VIEW kluster.sessions AS SELECT * FROM kluster.session_rows();
COMMENT ON VIEW kluster.sessions IS 'The sessions of clients on all compute nodes, and what they wait for.';
GRANT SELECT ON kluster.sessions TO PUBLIC;

CREATE FUNCTION kluster.local_sessions() RETURNS SETOF kluster.sessions
	AS 'MODULE_PATHNAME', 'kluster_local_session_rows' LANGUAGE C STRICT VOLATILE ROWS 100;
COMMENT ON FUNCTION kluster.local_sessions() IS 'The sessions of this compute node. Asks no other one.';

CREATE FUNCTION kluster.lock_wait_rows(OUT depth integer, OUT kind text, OUT detail text,
	OUT session integer, OUT compute_node text, OUT pid integer, OUT database text, OUT role text, OUT application text,
	OUT client text, OUT state text, OUT backend_start timestamptz, OUT transaction_start timestamptz, OUT query_start timestamptz,
	OUT query text, OUT waits_for text, OUT wait_place text, OUT wait_object text, OUT wait_start timestamptz, OUT blocked_by integer[])
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_lock_wait_rows' LANGUAGE C STRICT VOLATILE ROWS 10;
CREATE VIEW kluster.lock_waits AS SELECT * FROM kluster.lock_wait_rows();
COMMENT ON VIEW kluster.lock_waits IS 'Who waits for whom in the cluster. Each row is followed by those that wait for it.';
GRANT SELECT ON kluster.lock_waits TO PUBLIC;

CREATE FUNCTION kluster.cancel_session(session integer, started timestamptz DEFAULT NULL) RETURNS boolean
	AS 'MODULE_PATHNAME', 'kluster_cancel_session' LANGUAGE C VOLATILE;
CREATE FUNCTION kluster.end_session(session integer, started timestamptz DEFAULT NULL) RETURNS boolean
	AS 'MODULE_PATHNAME', 'kluster_end_session' LANGUAGE C VOLATILE;

CREATE FUNCTION kluster.pg_blocking_pids(integer) RETURNS integer[]
	AS 'MODULE_PATHNAME', 'kluster_blocking_pids' LANGUAGE C STRICT VOLATILE PARALLEL RESTRICTED;
CREATE FUNCTION kluster.pg_cancel_backend(integer) RETURNS boolean
	AS 'MODULE_PATHNAME', 'kluster_cancel_backend' LANGUAGE C STRICT VOLATILE PARALLEL RESTRICTED;
CREATE FUNCTION kluster.pg_terminate_backend(integer, bigint) RETURNS boolean
	AS 'MODULE_PATHNAME', 'kluster_terminate_backend' LANGUAGE C STRICT VOLATILE PARALLEL RESTRICTED;
ALTER FUNCTION pg_catalog.pg_blocking_pids(integer) PARALLEL RESTRICTED SUPPORT kluster.cluster_support;
ALTER FUNCTION pg_catalog.pg_cancel_backend(integer) PARALLEL RESTRICTED SUPPORT kluster.cluster_support;
ALTER FUNCTION pg_catalog.pg_terminate_backend(integer, bigint) PARALLEL RESTRICTED SUPPORT kluster.cluster_support;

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
