import type { SqlSession } from '../sql.ts';
import { recordMirrors } from './mirrors.ts';

/** Data of a shard about itself. Existing tools expect a table with this name. */
export interface ShardIdentity {
  readonly clusterName: string;
  readonly shardName: string;
}

/** Writes the data on the primary. Can be repeated; each call is a write. */
export async function recordIdentity(session: SqlSession, identity: ShardIdentity): Promise<void> {
  await session.query('CREATE DATABASE IF NOT EXISTS kunlun_sysdb');
  await session.query(
    `CREATE TABLE IF NOT EXISTS kunlun_sysdb.cluster_info (
       cluster_name VARCHAR(128) NOT NULL, shard_name VARCHAR(128) NOT NULL, PRIMARY KEY (cluster_name, shard_name))`,
  );
  await session.execute('REPLACE INTO kunlun_sysdb.cluster_info (cluster_name, shard_name) VALUES (?, ?)', [
    identity.clusterName,
    identity.shardName,
  ]);
  await recordMirrors(session, []);
}

/**
 * For a shard with data from another cluster: replaces the data about it, and deletes the list of added
 * shards with mirrored tables. Can be repeated.
 */
export async function replaceIdentity(session: SqlSession, identity: ShardIdentity): Promise<void> {
  await recordIdentity(session, identity);
  await session.execute('DELETE FROM kunlun_sysdb.cluster_info WHERE (cluster_name, shard_name) <> (?, ?)', [
    identity.clusterName,
    identity.shardName,
  ]);
  await session.execute('DELETE FROM kunlun_sysdb.kluster_mirrors');
}
