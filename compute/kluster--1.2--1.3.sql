\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

CREATE FUNCTION kluster.table_change_rows(
	OUT job_id bigint, OUT comp_id integer, OUT pid integer, OUT datname name, OUT usename name, OUT started_at timestamptz,
	OUT online boolean, OUT table_name text, OUT phase text, OUT rows_done bigint, OUT rows_total bigint) RETURNS SETOF record
	AS 'MODULE_PATHNAME', 'kluster_table_change_rows' LANGUAGE C STRICT VOLATILE;
CREATE VIEW kluster.table_changes AS SELECT * FROM kluster.table_change_rows();
COMMENT ON VIEW kluster.table_changes IS 'The long DDL statements on all compute nodes.';
GRANT SELECT ON kluster.table_changes TO PUBLIC;

-- For the job of a statement that rewrites a table: src/definitions/rewrite/rewrite_orders.h. No rows: the statement has ended.
CREATE FUNCTION kluster.order_rewrite(mailbox bigint, token bigint, words text[]) RETURNS SETOF text
	AS 'MODULE_PATHNAME', 'kluster_order_rewrite' LANGUAGE C STRICT VOLATILE;
REVOKE ALL ON FUNCTION kluster.order_rewrite(bigint, bigint, text[]) FROM PUBLIC;

-- Advisory locks and notifications of the whole cluster: src/cluster/calls/replaced_calls.h.
CREATE FUNCTION kluster.cluster_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME', 'kluster_cluster_support' LANGUAGE C STRICT;
DO $$
DECLARE
	f record;
BEGIN
	FOR f IN SELECT proname, pg_get_function_identity_arguments(oid) AS arguments, prorettype::regtype AS result FROM pg_catalog.pg_proc
		WHERE pronamespace = 'pg_catalog'::regnamespace AND proname ~ '^pg_(try_)?advisory_'
	LOOP
		EXECUTE format('CREATE FUNCTION kluster.%I(%s) RETURNS %s AS %L, %L LANGUAGE C STRICT VOLATILE PARALLEL RESTRICTED',
			f.proname, f.arguments, f.result, 'MODULE_PATHNAME', 'kluster_advisory_call');
		EXECUTE format('ALTER FUNCTION pg_catalog.%I(%s) SUPPORT kluster.cluster_support', f.proname, f.arguments);
	END LOOP;
END $$;
CREATE FUNCTION kluster.pg_notify(text, text) RETURNS void
	AS 'MODULE_PATHNAME', 'kluster_notify_call' LANGUAGE C VOLATILE PARALLEL RESTRICTED;
ALTER FUNCTION pg_catalog.pg_notify(text, text) SUPPORT kluster.cluster_support;

-- Which materialized view has which stored rows: src/definitions/views/view_rows.h.
CREATE TABLE kluster.view_contents (
	content bigint PRIMARY KEY,
	relid oid UNIQUE
);
REVOKE ALL ON kluster.view_contents FROM PUBLIC;
CREATE FUNCTION kluster.stored_view_rows(anyelement) RETURNS SETOF anyelement
	AS 'MODULE_PATHNAME', 'kluster_stored_view_rows' LANGUAGE C VOLATILE;
