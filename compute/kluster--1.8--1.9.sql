\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

CREATE FUNCTION kluster.listed_kind(relation oid, kind "char") RETURNS "char"
	AS 'MODULE_PATHNAME', 'kluster_listed_kind' LANGUAGE C STRICT STABLE PARALLEL SAFE;
GRANT EXECUTE ON FUNCTION kluster.listed_kind(oid, "char") TO PUBLIC;
COMMENT ON FUNCTION kluster.listed_kind(oid, "char") IS
	'What lists of tables read as pg_class.relkind: they have a distributed table, and none of its partitions.';

-- Earlier versions have not recorded whether kluster.local_ddl was used: docs/internals/definitions.md.
INSERT INTO kluster.ddl_progress SELECT 'local', 1 FROM kluster.ddl_progress WHERE scope = 'node' ON CONFLICT DO NOTHING;

-- Sequences: src/definitions/sequences/.
CREATE FUNCTION kluster.currval(regclass) RETURNS bigint
	AS 'MODULE_PATHNAME', 'kluster_currval' LANGUAGE C STRICT VOLATILE;
CREATE FUNCTION kluster.lastval() RETURNS bigint
	AS 'MODULE_PATHNAME', 'kluster_lastval' LANGUAGE C STRICT VOLATILE;
CREATE FUNCTION kluster.pg_sequence_last_value(regclass) RETURNS bigint
	AS 'MODULE_PATHNAME', 'kluster_sequence_last_value' LANGUAGE C STRICT VOLATILE;
ALTER FUNCTION pg_catalog.currval(regclass) SUPPORT kluster.cluster_support;
ALTER FUNCTION pg_catalog.lastval() SUPPORT kluster.cluster_support;
ALTER FUNCTION pg_catalog.pg_sequence_last_value(regclass) SUPPORT kluster.cluster_support;
