\echo Use "ALTER EXTENSION kluster UPDATE" to load this file. \quit
