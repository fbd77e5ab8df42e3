\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

--
-- Databases that refuse writes: src/definitions/write_gate/write_gate.h
--

CREATE VIEW kluster.write_gate AS
	SELECT max(option_value) FILTER (WHERE option_name = 'refuses') AS refuses,
		max(option_value) FILTER (WHERE option_name = 'pass') AS pass,
		max(option_value) FILTER (WHERE option_name = 'reason') AS reason,
		max(option_value) FILTER (WHERE option_name = 'hint') AS hint
	FROM pg_catalog.pg_foreign_server, pg_catalog.pg_options_to_table(srvoptions)
	WHERE srvname = 'kluster';
COMMENT ON VIEW kluster.write_gate IS 'What this database refuses, and why.';
GRANT SELECT ON kluster.write_gate TO PUBLIC;

CREATE FUNCTION kluster.set_write_gate(refuses text, pass text DEFAULT NULL, reason text DEFAULT NULL, hint text DEFAULT NULL)
	RETURNS void AS 'MODULE_PATHNAME', 'kluster_set_write_gate' LANGUAGE C VOLATILE;
REVOKE ALL ON FUNCTION kluster.set_write_gate(text, text, text, text) FROM PUBLIC;
COMMENT ON FUNCTION kluster.set_write_gate(text, text, text, text) IS
	'Lets this database refuse ''writes'', ''ddl'' or nothing (NULL) on all compute nodes. Writers wait until the commit. For superusers.';

CREATE FUNCTION kluster.prepare_write_gate() RETURNS void
	AS 'MODULE_PATHNAME', 'kluster_prepare_write_gate' LANGUAGE C VOLATILE;
REVOKE ALL ON FUNCTION kluster.prepare_write_gate() FROM PUBLIC;
COMMENT ON FUNCTION kluster.prepare_write_gate() IS
	'The slow part of a later set_write_gate() in this transaction. No writer waits for it, but other changes of the gate do.';

-- src/definitions/sequences/sequence_positions.c
CREATE FUNCTION kluster.sequence_positions(sequences regclass[], OUT sequence regclass, OUT last_value bigint, OUT is_called boolean)
	RETURNS SETOF record AS 'MODULE_PATHNAME', 'kluster_sequence_positions' LANGUAGE C STRICT VOLATILE;
REVOKE ALL ON FUNCTION kluster.sequence_positions(regclass[]) FROM PUBLIC;
COMMENT ON FUNCTION kluster.sequence_positions(regclass[]) IS 'No compute node has used a later value. For superusers.';

CREATE FUNCTION kluster.continue_sequences(sequences regclass[], last_values bigint[], are_called boolean[]) RETURNS void
	AS 'MODULE_PATHNAME', 'kluster_continue_sequences' LANGUAGE C STRICT VOLATILE;
REVOKE ALL ON FUNCTION kluster.continue_sequences(regclass[], bigint[], boolean[]) FROM PUBLIC;
COMMENT ON FUNCTION kluster.continue_sequences(regclass[], bigint[], boolean[]) IS
	'setval() for many sequences of a database that refuses writes. For superusers.';
