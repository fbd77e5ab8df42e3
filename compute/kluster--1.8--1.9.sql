\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

CREATE FUNCTION kluster.listed_kind(relation oid, kind "char") RETURNS "char"
	AS 'MODULE_PATHNAME', 'kluster_listed_kind' LANGUAGE C STRICT STABLE PARALLEL SAFE;
GRANT EXECUTE ON FUNCTION kluster.listed_kind(oid, "char") TO PUBLIC;
COMMENT ON FUNCTION kluster.listed_kind(oid, "char") IS
	'What lists of tables read as pg_class.relkind: a distributed table is an ordinary one.';

CREATE FUNCTION kluster.shown_pages(relation oid, pages integer) RETURNS integer
	AS 'MODULE_PATHNAME', 'kluster_shown_pages' LANGUAGE C STRICT STABLE PARALLEL SAFE;
GRANT EXECUTE ON FUNCTION kluster.shown_pages(oid, integer) TO PUBLIC;
COMMENT ON FUNCTION kluster.shown_pages(oid, integer) IS 'What queries read as pg_class.relpages.';

CREATE FUNCTION kluster.checked_border(relation oid, border tid, is_behind boolean) RETURNS tid
	AS 'MODULE_PATHNAME', 'kluster_checked_border' LANGUAGE C STRICT IMMUTABLE PARALLEL SAFE;
GRANT EXECUTE ON FUNCTION kluster.checked_border(oid, tid, boolean) TO PUBLIC;
COMMENT ON FUNCTION kluster.checked_border(oid, tid, boolean) IS 'Refuses a range of ctid that means single rows of a table with a primary key.';

CREATE FUNCTION kluster.listed_children(relation oid, has_children boolean) RETURNS boolean
	AS 'MODULE_PATHNAME', 'kluster_listed_children' LANGUAGE C STRICT STABLE PARALLEL SAFE;
CREATE FUNCTION kluster.is_listed(classid oid, objid oid, wished_parts integer, names text) RETURNS boolean
	AS 'MODULE_PATHNAME', 'kluster_is_listed' LANGUAGE C STRICT STABLE PARALLEL SAFE;
GRANT EXECUTE ON FUNCTION kluster.listed_children(oid, boolean), kluster.is_listed(oid, oid, integer, text) TO PUBLIC;
COMMENT ON FUNCTION kluster.listed_children(oid, boolean) IS 'What lists of tables read as pg_class.relhassubclass.';
COMMENT ON FUNCTION kluster.is_listed(oid, oid, integer, text) IS 'Keeps generated partitions and the tables of the extension out of lists.';

CREATE FUNCTION kluster.listed_sum(figure oid, relation oid, fork text) RETURNS bigint
	AS 'MODULE_PATHNAME', 'kluster_listed_sum' LANGUAGE C STRICT STABLE;
GRANT EXECUTE ON FUNCTION kluster.listed_sum(oid, oid, text) TO PUBLIC;
COMMENT ON FUNCTION kluster.listed_sum(oid, oid, text) IS 'What lists of tables read as a size or counter: it includes generated partitions.';

CREATE FUNCTION kluster.dumped_bounds(relation oid, bounds text) RETURNS text
	AS 'MODULE_PATHNAME', 'kluster_dumped_bounds' LANGUAGE C STRICT STABLE;
GRANT EXECUTE ON FUNCTION kluster.dumped_bounds(oid, text) TO PUBLIC;
COMMENT ON FUNCTION kluster.dumped_bounds(oid, text) IS 'What pg_dump reads as the bounds of a partition: a comment marks a generated one.';

CREATE FUNCTION kluster.dumped_type(relation oid, column_number smallint, type text) RETURNS text
	AS 'MODULE_PATHNAME', 'kluster_dumped_type' LANGUAGE C STRICT STABLE;
GRANT EXECUTE ON FUNCTION kluster.dumped_type(oid, smallint, text) TO PUBLIC;
COMMENT ON FUNCTION kluster.dumped_type(oid, smallint, text) IS 'What pg_dump reads as the type of a column: a comment marks a distribution column.';

CREATE FUNCTION kluster.shown_address(classid oid, objid oid, objsubid integer,
	OUT type text, OUT object_names text[], OUT object_args text[])
	AS 'MODULE_PATHNAME', 'kluster_object_names' LANGUAGE C STRICT STABLE;
CREATE FUNCTION kluster.shown_object(type text, object_names text[], object_args text[],
	OUT classid oid, OUT objid oid, OUT objsubid integer)
	AS 'MODULE_PATHNAME', 'kluster_object_address' LANGUAGE C STRICT STABLE;
GRANT EXECUTE ON FUNCTION kluster.shown_address(oid, oid, integer), kluster.shown_object(text, text[], text[]) TO PUBLIC;
COMMENT ON FUNCTION kluster.shown_address(oid, oid, integer) IS 'What queries call for pg_identify_object_as_address(): a sharded table is a table.';
COMMENT ON FUNCTION kluster.shown_object(text, text[], text[]) IS 'What queries call for pg_get_object_address(): a sharded table is a table, and large objects are on the shards.';

CREATE FUNCTION kluster.shown_description(classid oid, objid oid, objsubid integer) RETURNS text
	AS 'MODULE_PATHNAME', 'kluster_object_description' LANGUAGE C STRICT STABLE;
CREATE FUNCTION kluster.shown_identity(classid oid, objid oid, objsubid integer,
	OUT type text, OUT schema text, OUT name text, OUT identity text)
	AS 'MODULE_PATHNAME', 'kluster_object_identity' LANGUAGE C STRICT STABLE;
GRANT EXECUTE ON FUNCTION kluster.shown_description(oid, oid, integer), kluster.shown_identity(oid, oid, integer) TO PUBLIC;
COMMENT ON FUNCTION kluster.shown_description(oid, oid, integer) IS 'What queries call for pg_describe_object(): a sharded table is a table.';
COMMENT ON FUNCTION kluster.shown_identity(oid, oid, integer) IS 'What queries call for pg_identify_object(): a sharded table is a table.';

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

-- Large objects: src/large_objects/. Their tables are created with the first one.
DO $$
DECLARE
	f record;
BEGIN
	FOR f IN SELECT proname, pg_get_function_identity_arguments(oid) AS arguments, prorettype::regtype AS result,
			CASE WHEN prosrc ~ '^be_lo' THEN 'kluster_large_object_call' ELSE 'kluster_has_object_privilege' END AS symbol
		FROM pg_catalog.pg_proc
		WHERE oid < 10000 AND (prosrc ~ '^be_lo' OR proname = 'has_largeobject_privilege')
	LOOP
		EXECUTE format('CREATE FUNCTION kluster.%I(%s) RETURNS %s AS %L, %L LANGUAGE C STRICT VOLATILE',
			f.proname, f.arguments, f.result, 'MODULE_PATHNAME', f.symbol);
		EXECUTE format('ALTER FUNCTION pg_catalog.%I(%s) PARALLEL UNSAFE SUPPORT kluster.cluster_support', f.proname, f.arguments);
	END LOOP;
END $$;
CREATE FUNCTION kluster.large_object_owner(rights text) RETURNS oid
	AS 'MODULE_PATHNAME', 'kluster_large_object_owner' LANGUAGE C STRICT STABLE;
CREATE FUNCTION kluster.large_object_description(oid, catalog name) RETURNS text
	LANGUAGE sql STRICT STABLE SET search_path = pg_catalog, pg_temp
	AS $$ SELECT description FROM pg_description WHERE objoid = $1 AND objsubid = 0
		AND classoid = CASE $2 WHEN 'pg_largeobject' THEN 'pg_largeobject'::regclass::oid
			ELSE (SELECT oid FROM pg_class WHERE relname = $2 AND relnamespace = 'pg_catalog'::regnamespace) END $$;
CREATE FUNCTION kluster.large_object_description(oid) RETURNS text
	LANGUAGE sql STRICT STABLE SET search_path = pg_catalog, pg_temp
	AS $$ SELECT CASE WHEN EXISTS (SELECT FROM pg_class WHERE oid = $1) THEN obj_description($1, 'pg_class')
		ELSE (SELECT description FROM pg_description WHERE objoid = $1 AND objsubid = 0 ORDER BY classoid = 'pg_largeobject'::regclass LIMIT 1) END $$;
CREATE FUNCTION kluster.large_object_description(classid oid, objid oid, objsubid integer) RETURNS text
	LANGUAGE sql STRICT STABLE SET search_path = pg_catalog, pg_temp
	AS $$ SELECT 'large object ' || oid FROM pg_largeobject_metadata WHERE oid = $2 $$;
CREATE FUNCTION kluster.description_support(internal) RETURNS internal
	AS 'MODULE_PATHNAME', 'kluster_description_support' LANGUAGE C STRICT;
ALTER FUNCTION pg_catalog.obj_description(oid) SUPPORT kluster.description_support;
ALTER FUNCTION pg_catalog.obj_description(oid, name) SUPPORT kluster.description_support;
ALTER FUNCTION pg_catalog.pg_describe_object(oid, oid, integer) SUPPORT kluster.description_support;
CREATE FUNCTION kluster.large_object_is_left_over(oid) RETURNS boolean
	AS 'MODULE_PATHNAME', 'kluster_is_object_left_over' LANGUAGE C STRICT STABLE COST 100;
CREATE FUNCTION kluster.large_object_acl(rights text) RETURNS aclitem[]
	AS 'MODULE_PATHNAME', 'kluster_large_object_acl' LANGUAGE C STRICT STABLE;

-- src/constraints/orphans.c
CREATE FUNCTION kluster.orphans(table_name regclass) RETURNS TABLE (constraint_name text, missing text)
	AS 'MODULE_PATHNAME', 'kluster_orphans' LANGUAGE C STRICT VOLATILE;

-- src/remote/transactions/exported_snapshot.h
CREATE FUNCTION kluster.pg_export_snapshot() RETURNS text
	AS 'MODULE_PATHNAME', 'kluster_export_snapshot' LANGUAGE C STRICT VOLATILE;
ALTER FUNCTION pg_catalog.pg_export_snapshot() SUPPORT kluster.cluster_support;

-- src/definitions/log/ddl_compaction.h
CREATE FUNCTION kluster.begin_trial(topology text) RETURNS void
	AS 'MODULE_PATHNAME', 'kluster_begin_trial' LANGUAGE C STRICT VOLATILE;
CREATE FUNCTION kluster.try_item(role text, shard integer, source text) RETURNS void
	AS 'MODULE_PATHNAME', 'kluster_try_item' LANGUAGE C STRICT VOLATILE;
REVOKE ALL ON FUNCTION kluster.begin_trial, kluster.try_item FROM PUBLIC;

-- src/definitions/views/view_format.c
CREATE FUNCTION kluster.view_digest(regclass) RETURNS bigint
	AS 'MODULE_PATHNAME', 'kluster_view_digest' LANGUAGE C STRICT VOLATILE;
REVOKE ALL ON FUNCTION kluster.view_digest FROM PUBLIC;
