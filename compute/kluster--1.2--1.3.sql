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
