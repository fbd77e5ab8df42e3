import type { ComputeNodeId } from '../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import { numberOf, type SqlSession } from '../../../base/engines/sql.ts';
import type { MetadataDatabase } from '../database/database.ts';
import type { Sql } from '../database/sql.ts';

export const commitLogTable = (clusterName: string): string => `commit_log_${clusterName}`;
export const definitionLogTable = (clusterName: string): string => `ddl_ops_log_${clusterName}`;

/**
 * The first entry in the log of a new cluster. Clusters of earlier versions lack it, and keep the configuration `simple`
 * with which they have stored words (`compute/src/definitions/statements/ddl_database.h`). No other entry has this
 * text, because those of compute nodes and of restores begin with a comment.
 */
export const initialDefinition =
  "ALTER DATABASE postgres SET default_text_search_config = 'pg_catalog.english'";

const partitionName = (id: ComputeNodeId): string => `p${String(id)}`;

/**
 * The two tables that every cluster has: the commit log with the decisions of its compute nodes, and the
 * definitions log, which the other compute nodes apply. MySQL commits these statements implicitly, so every
 * method can be repeated.
 */
export class ClusterLogs {
  private readonly database: MetadataDatabase;

  constructor(database: MetadataDatabase) {
    this.database = database;
  }

  create(clusterName: string, signal?: AbortSignal): Promise<void> {
    const commitLog = quoteIdentifier(commitLogTable(clusterName));
    const definitionLog = quoteIdentifier(definitionLogTable(clusterName));
    return this.database.define(async (session) => {
      await session.query(`CREATE TABLE IF NOT EXISTS ${commitLog} LIKE commit_log_template_table`);
      await session.query(`CREATE TABLE IF NOT EXISTS ${definitionLog} LIKE ddl_ops_log_template_table`);
    }, signal);
  }

  /** For a cluster that has no compute node yet. `superuser`: a role that each of them will have. */
  async begin(sql: Sql, clusterName: string, superuser: string): Promise<void> {
    const log = quoteIdentifier(definitionLogTable(clusterName));
    await sql.execute(
      `INSERT INTO ${log} (objname, db_name, schema_name, user_name, role_name, search_path, optype, objtype, sql_src,
                           sql_storage_node, target_shard_id, initiator, txn_id)
       SELECT '', 'postgres', '', ?, ?, 'pg_catalog', 'alter', 'db', ?, '', 0, 0, 0 FROM DUAL
        WHERE NOT EXISTS (SELECT 1 FROM ${log})`,
      [superuser, superuser, initialDefinition],
    );
  }

  /** Id of the newest entry of the definitions log. */
  async lastDefinition(sql: Sql, clusterName: string): Promise<number> {
    const [id = 0] = await sql.rows(
      `SELECT id FROM ${quoteIdentifier(definitionLogTable(clusterName))} ORDER BY id DESC LIMIT 1`,
      [],
      (row) => numberOf(row, 'id'),
    );
    return id;
  }

  /** Whether the cluster has definitions besides the default ones. */
  async hasDefinitions(sql: Sql, clusterName: string): Promise<boolean> {
    const found = await sql.rows(
      `SELECT id FROM ${quoteIdentifier(definitionLogTable(clusterName))} WHERE sql_src <> ? LIMIT 1`,
      [initialDefinition],
      (row) => numberOf(row, 'id'),
    );
    return found.length > 0;
  }

  drop(clusterName: string, signal?: AbortSignal): Promise<void> {
    const tables = [commitLogTable(clusterName), definitionLogTable(clusterName)].map(quoteIdentifier);
    return this.database.define(async (session) => {
      await session.query(`DROP TABLE IF EXISTS ${tables.join(', ')}`);
    }, signal);
  }

  /**
   * Creates the partition of a compute node in the commit log. Without it the node cannot commit over several
   * shards.
   */
  addComputeNode(clusterName: string, id: ComputeNodeId, signal?: AbortSignal): Promise<void> {
    return this.database.define(async (session) => {
      if (await hasPartition(session, clusterName, id)) return;
      await session.query(
        `ALTER TABLE ${quoteIdentifier(commitLogTable(clusterName))}
           ADD PARTITION (PARTITION ${quoteIdentifier(partitionName(id))} VALUES IN (${String(id)}))`,
      );
    }, signal);
  }

  /** The ids of the compute nodes that have a partition, also of deleted ones. */
  async deciders(sql: Sql, clusterName: string): Promise<readonly number[]> {
    return sql.rows(
      `SELECT CAST(PARTITION_DESCRIPTION AS UNSIGNED) AS id FROM information_schema.PARTITIONS
        WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = ? AND PARTITION_NAME <> 'p0'`,
      [commitLogTable(clusterName)],
      (row) => numberOf(row, 'id'),
    );
  }

  /** Drops the partition of a deleted compute node if it is empty. Restores need its decisions like those of any other. */
  dropComputeNode(clusterName: string, id: ComputeNodeId, signal?: AbortSignal): Promise<void> {
    return this.database.define(async (session) => {
      if (!(await hasPartition(session, clusterName, id))) return;
      const decisions = `SELECT 1 FROM ${quoteIdentifier(commitLogTable(clusterName))} WHERE comp_node_id = ? LIMIT 1`;
      if ((await session.rows(decisions, [id])).length > 0) return;
      await session.query(
        `ALTER TABLE ${quoteIdentifier(commitLogTable(clusterName))}
           DROP PARTITION ${quoteIdentifier(partitionName(id))}`,
      );
    }, signal);
  }
}

/** Only one job at a time changes a cluster, so the result is still true in the next statement. */
async function hasPartition(session: SqlSession, clusterName: string, id: ComputeNodeId): Promise<boolean> {
  const [row] = await session.rows(
    `SELECT COUNT(*) AS found FROM information_schema.PARTITIONS
      WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = ? AND PARTITION_NAME = ?`,
    [commitLogTable(clusterName), partitionName(id)],
  );
  return row !== undefined && numberOf(row, 'found') > 0;
}
