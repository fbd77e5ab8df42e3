\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit

--
-- Statistics of statements
--

--
-- Sessions and lock waits
--

--
-- Sizes of tables and indexes
--
