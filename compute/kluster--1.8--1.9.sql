\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

CREATE FUNCTION kluster.listed_kind(relation oid, kind "char") RETURNS "char"
	AS 'MODULE_PATHNAME', 'kluster_listed_kind' LANGUAGE C STRICT STABLE PARALLEL SAFE;
GRANT EXECUTE ON FUNCTION kluster.listed_kind(oid, "char") TO PUBLIC;
COMMENT ON FUNCTION kluster.listed_kind(oid, "char") IS
	'What lists of tables read as pg_class.relkind: they have a distributed table, and none of its partitions.';

-- Earlier versions have not recorded whether kluster.local_ddl was used: docs/internals/definitions.md.
INSERT INTO kluster.ddl_progress SELECT 'local', 1 FROM kluster.ddl_progress WHERE scope = 'node' ON CONFLICT DO NOTHING;
