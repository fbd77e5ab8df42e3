\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

--
-- Closed clusters: src/topology/closure.h
--

CREATE FUNCTION kluster.closure(OUT refuses text, OUT reason text, OUT commits integer)
	AS 'MODULE_PATHNAME', 'kluster_show_closure' LANGUAGE C VOLATILE;
COMMENT ON FUNCTION kluster.closure() IS
	'Whether the cluster refuses ''writes'', ''queries'' too, or nothing (NULL), and why. commits: the writers that are committing on this compute node.';
