\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

-- The objects stay the same. The version tells other compute nodes that this one applies their decisions about the names of keys.
