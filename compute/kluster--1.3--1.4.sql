\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

-- Indexes that shards serve by invisible columns: src/index/index_column.h.
CREATE FUNCTION kluster.index_state_rows(OUT table_name regclass, OUT index_name regclass, OUT state text, OUT reason text)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_index_state_rows' LANGUAGE C STRICT VOLATILE;
CREATE VIEW kluster.index_states AS SELECT * FROM kluster.index_state_rows();
COMMENT ON VIEW kluster.index_states IS 'Whether the indexes of sharded tables work on this compute node.';
GRANT SELECT ON kluster.index_states TO PUBLIC;

CREATE FUNCTION kluster.index_column_rows(
	OUT table_name regclass, OUT index_name regclass, OUT column_name text, OUT kind text, OUT version text, OUT definition text)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_index_column_rows' LANGUAGE C STRICT VOLATILE;
CREATE VIEW kluster.index_columns AS SELECT * FROM kluster.index_column_rows();
COMMENT ON VIEW kluster.index_columns IS 'The invisible columns by which shards serve indexes.';
GRANT SELECT ON kluster.index_columns TO PUBLIC;

CREATE FUNCTION kluster.check_indexes(table_name regclass, repair boolean DEFAULT false, only_missing boolean DEFAULT false)
	RETURNS TABLE (index_name regclass, missing bigint, wrong bigint, duplicates bigint)
	AS 'MODULE_PATHNAME', 'kluster_check_indexes' LANGUAGE C STRICT VOLATILE;
COMMENT ON FUNCTION kluster.check_indexes(regclass, boolean, boolean) IS 'Compares the indexes of a table with its rows.';

-- Which published statistics this compute node has: src/definitions/statistics/tasks.c.
CREATE TABLE kluster.statistics_versions (
	relid oid PRIMARY KEY,
	version bigint NOT NULL
);
REVOKE ALL ON kluster.statistics_versions FROM PUBLIC;
