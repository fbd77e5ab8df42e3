/** A table on a shard, as pg_dump writes the end of its definition. Every option is on a separate line. */
const place =
  /^(\)(?:\nINHERITS \(.*\))?)\nSERVER kluster\nOPTIONS \(\n(?: {4}\w+ '(?:[^'\n]|'')*',?\n)+\);$/gm;
/** The shard for the new partitions of a table. An expression in the key can have several lines. */
export const partitionShard = /^(PARTITION BY (?:[^;']|'[^']*')*?)\nWITH \(shard=['"]?(\w+)['"]?\);$/gm;
const extension = /^(?:CREATE EXTENSION IF NOT EXISTS|COMMENT ON EXTENSION) kluster .*;\n/gm;
const keywords = /^(CREATE|ALTER|COMMENT ON) FOREIGN TABLE /gm;

/**
 * Turns tables on shards into ordinary ones, so that every PostgreSQL can create them. A compute node puts them on
 * a shard of its own cluster.
 */
export const ordinaryTables = (definitions: string): string =>
  definitions
    .replace(place, '$1;')
    .replace(partitionShard, '$1;')
    .replace(extension, '')
    .replace(keywords, '$1 TABLE ');
