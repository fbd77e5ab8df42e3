\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

-- The objects stay the same. The version tells other compute nodes that this one applies their decisions about the names of keys.

-- Earlier versions have not recorded whether kluster.local_ddl was used: docs/internals/definitions.md.
INSERT INTO kluster.ddl_progress SELECT 'local', 1 FROM kluster.ddl_progress WHERE scope = 'node' ON CONFLICT DO NOTHING;
