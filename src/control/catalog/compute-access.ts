import type { ClusterId } from '../../base/core/ids.ts';
import { generatePassword } from '../../base/core/trust/seal.ts';
import { quoteAccount, quoteIdentifier, quoteOption } from '../../base/engines/mysql/session/quote.ts';
import { textOf, type SqlSession } from '../../base/engines/sql.ts';
import { commitLogTable, definitionLogTable } from './logs/cluster-logs.ts';
import type { Credential } from './trust/credentials.ts';
import type { MetadataDatabase } from './database/database.ts';

/** Name of the account in the credentials of its cluster. */
export const metadataPurpose = 'metadata';

/**
 * Tables for definitions and sequences, with the privileges of compute nodes. They are views: each account
 * sees and changes only the rows of its own cluster, by its user name (migration 0010). All clusters share
 * one counter for the ids of intents, so nobody may set it.
 */
const definitionTables = {
  kluster_ddl_intents: `SELECT, DELETE, UPDATE (at_commit),
    INSERT (cluster_id, comp_id, token, shard_id, take_back, guard_database, guard_table, mark, at_commit)`,
  kluster_ddl_progress: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_shared_sequences: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_leases: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_turns: 'SELECT, INSERT, UPDATE',
  kluster_advisory_locks: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_notifications: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_waits: 'SELECT, INSERT, UPDATE',
  kluster_questions: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_moving_tables: 'SELECT',
  kluster_move_requests:
    'SELECT, INSERT (token, cluster_id, source_shard, target_shard, table_name, user_name)',
  kluster_table_changes: `SELECT, UPDATE (state, phase, rows_done, rows_total, seen_at),
    INSERT (token, cluster_id, comp_id, pid, db_name, table_name, user_name, mailbox, phase, started_at)`,
  kluster_lockers: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_lock_answers: 'SELECT, INSERT, UPDATE, DELETE',
  // After the other tables for locks, because compute nodes begin to use all of them when they see this one.
  kluster_members: 'SELECT, INSERT, UPDATE',
  kluster_table_counts: 'SELECT, INSERT, UPDATE, DELETE',
  // After the counts, for the same reason.
  kluster_statistics: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_ro_weights: 'SELECT',
  kluster_statement_texts: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_statement_examples: 'SELECT, INSERT, UPDATE, DELETE',
  // After the other tables for statements, for the same reason.
  kluster_statement_slices: 'SELECT, INSERT, DELETE',
  // For the follower of a standby cluster, which uses this account.
  kluster_followed_moves: 'SELECT, INSERT, UPDATE, DELETE',
  kluster_closure: 'SELECT',
  kluster_ddl_snapshots: 'SELECT',
} as const;
/** Exists only since this version, so accounts of earlier versions lack it. */
const newestTable = 'kluster_ddl_snapshots';

const procedures = ['kluster_set_ro_weights', 'kluster_wake_manager'] as const;

const anyHost = '%';
const definitionWaitSeconds = 5;

/**
 * User name of a cluster's compute nodes. It shows administrators the cluster, and the views use it to select
 * rows.
 */
const metadataUser = (cluster: ClusterId): string => `kluster_compute_${String(cluster)}`;

/** The account with which the compute nodes of a cluster log in to the metadata server. */
export function newMetadataAccount(cluster: ClusterId): Credential {
  return { user: metadataUser(cluster), password: generatePassword() };
}

/**
 * Accounts of compute nodes on the metadata server. Each can write the logs of its own cluster and read
 * nothing else. MySQL commits these statements implicitly, so every method can be repeated.
 */
export class ComputeAccess {
  private readonly database: MetadataDatabase;

  constructor(database: MetadataDatabase) {
    this.database = database;
  }

  /** Creates the account or sets its password. The cluster's log tables must exist. */
  allow(clusterName: string, { user, password }: Credential, signal?: AbortSignal): Promise<void> {
    const account = quoteAccount(user, anyHost);
    return this.database.define(async (session) => {
      await session.query(`CREATE USER IF NOT EXISTS ${account}`);
      await session.query(
        `ALTER USER ${account} IDENTIFIED WITH caching_sha2_password BY ${quoteOption(password)}`,
      );
      for (const table of [commitLogTable(clusterName), definitionLogTable(clusterName)]) {
        await session.query(`GRANT SELECT, INSERT ON ${this.on(table)} TO ${account}`);
      }
      await this.grantTables(session, account);
      await session.query(`GRANT EXECUTE ON PROCEDURE ${this.on('append_ddl_log_entry')} TO ${account}`);
    }, signal);
  }

  /**
   * Reduces the privileges of accounts from earlier versions, which could set the shared counter. The CREATE
   * privilege identifies these accounts, so it is revoked last.
   */
  async narrow(signal?: AbortSignal): Promise<void> {
    const wide = await this.database.administer(
      (session) =>
        session.rows(
          `SELECT SUBSTRING_INDEX(SUBSTRING(GRANTEE, 2), '''@', 1) AS user FROM information_schema.TABLE_PRIVILEGES
            WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = 'kluster_ddl_intents' AND PRIVILEGE_TYPE = 'CREATE'`,
        ),
      signal,
    );
    if (wide.length === 0) return;
    const intents = this.on('kluster_ddl_intents');
    await this.database.define(async (session) => {
      // The account cannot change definitions for a moment. So this waits for the running change, but not
      // longer than the limit.
      await session.query(`DO GET_LOCK('DDL', ${String(definitionWaitSeconds)})`);
      for (const row of wide) {
        const account = quoteAccount(textOf(row, 'user'), anyHost);
        await session.query(`REVOKE INSERT, UPDATE ON ${intents} FROM ${account}`);
        await this.grantTables(session, account);
        await session.query(`REVOKE CREATE ON ${intents} FROM ${account}`);
      }
    }, signal);
  }

  /** Gives accounts of earlier versions access to tables and procedures that did not exist then. */
  async widen(signal?: AbortSignal): Promise<void> {
    const lacking = await this.database.administer(
      (session) =>
        session.rows(
          `SELECT SUBSTRING_INDEX(SUBSTRING(GRANTEE, 2), '''@', 1) AS user FROM information_schema.TABLE_PRIVILEGES
            WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME IN ('kluster_ddl_progress', ?)
            GROUP BY GRANTEE HAVING SUM(TABLE_NAME = ?) = 0 OR CAST(user AS BINARY) NOT IN (
              SELECT CAST(granted.User AS BINARY) FROM mysql.procs_priv AS granted
               WHERE Db = DATABASE() AND FIND_IN_SET(Routine_name, ?) GROUP BY granted.User HAVING COUNT(*) = ?)`,
          [newestTable, newestTable, procedures.join(), procedures.length],
        ),
      signal,
    );
    if (lacking.length === 0) return;
    await this.database.define(async (session) => {
      for (const row of lacking) await this.grantTables(session, quoteAccount(textOf(row, 'user'), anyHost));
    }, signal);
  }

  drop(cluster: ClusterId, signal?: AbortSignal): Promise<void> {
    return this.database.define(async (session) => {
      await session.query(`DROP USER IF EXISTS ${quoteAccount(metadataUser(cluster), anyHost)}`);
    }, signal);
  }

  private on(table: string): string {
    return `${quoteIdentifier(this.database.name)}.${quoteIdentifier(table)}`;
  }

  private async grantTables(session: SqlSession, account: string): Promise<void> {
    // First, because the newest table shows that an account has everything.
    for (const procedure of procedures)
      await session.query(`GRANT EXECUTE ON PROCEDURE ${this.on(procedure)} TO ${account}`);
    for (const [table, privileges] of Object.entries(definitionTables))
      await session.query(`GRANT ${privileges} ON ${this.on(table)} TO ${account}`);
  }
}
