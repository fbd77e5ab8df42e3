import type { JobId } from '../../base/core/ids.ts';
import { quoteIdentifier } from '../../base/engines/mysql/session/quote.ts';
import { scramVerifier } from '../../base/engines/postgres/scram.ts';
import { xpanelRole } from '../../base/engines/postgres/xpanel-role.ts';
import { numberOf, textOf, type SqlRow, type SqlSession } from '../../base/engines/sql.ts';
import { metadataDatabaseName } from './database/database.ts';
import type { Sql } from './database/sql.ts';

/** What XPanel 1.2 expects on the metadata server. Its code fixes these names, and the password of `pgx`. */

const tools = 'kunlun_dba_tools_db';

/** `cluster_creata` is XPanel's spelling. */
const privileges = [
  ...['add', 'drop', 'grant', 'edit'].map((verb) => `user_${verb}`),
  ...['add', 'drop', 'edit'].map((verb) => `role_${verb}`),
  ...['shard', 'storage_node', 'compute_node'].flatMap((part) => [`${part}_create`, `${part}_drop`]),
  ...['backup_service', 'storage', 'compute'].flatMap((part) => [`${part}_enable`, `${part}_disable`]),
  'cluster_creata',
  'cluster_drop',
  'expand_cluster',
  'shrink_cluster',
  'backup',
  'restore',
  'machine',
  'machine_add',
  'machine_drop',
].map((name) => `${name}_priv`);

const times = `create_time timestamp NULL DEFAULT CURRENT_TIMESTAMP,
  update_time timestamp NULL DEFAULT CURRENT_TIMESTAMP`;

const definitions = [
  `CREATE DATABASE IF NOT EXISTS ${tools}`,
  `CREATE TABLE IF NOT EXISTS ${tools}.kunlun_user (
     id int unsigned NOT NULL AUTO_INCREMENT PRIMARY KEY, name varchar(120) NOT NULL UNIQUE,
     password varchar(120) COLLATE utf8mb4_bin NOT NULL, email varchar(255) NULL, phone_number varchar(64) NULL,
     wechat_number varchar(120) NULL, ${times})`,
  `CREATE TABLE IF NOT EXISTS ${tools}.kunlun_role_privilege (
     id int unsigned NOT NULL AUTO_INCREMENT PRIMARY KEY, role_name varchar(120) NOT NULL UNIQUE,
     ${privileges.map((name) => `${name} char(1) NOT NULL DEFAULT 'N'`).join(', ')}, ${times})`,
  `CREATE TABLE IF NOT EXISTS ${tools}.kunlun_role_assign (
     user_id int unsigned NOT NULL, role_id int unsigned NOT NULL, valid_period varchar(16) NOT NULL DEFAULT 'permanent',
     start_ts datetime NULL, end_ts datetime NULL, apply_all_cluster tinyint NOT NULL DEFAULT 1,
     affected_clusters text NULL, ${times}, PRIMARY KEY (user_id, role_id))`,
  "CREATE USER IF NOT EXISTS pgx IDENTIFIED BY 'pgx_pwd'",
  `CREATE ROLE IF NOT EXISTS ${xpanelRole}`,
  `GRANT ALL ON ${tools}.* TO ${xpanelRole}`,
];

/** XPanel asks for a new password at the first login of this user. */
const firstUser = [
  `INSERT IGNORE INTO ${tools}.kunlun_role_privilege (id, role_name, ${privileges.join(', ')})
     VALUES (1, 'super_dba', ${privileges.map(() => "'Y'").join(', ')})`,
  `INSERT IGNORE INTO ${tools}.kunlun_role_assign (user_id, role_id, valid_period, apply_all_cluster)
     VALUES (1, 1, 'permanent', 1)`,
  `INSERT INTO ${tools}.kunlun_user (id, name, password) VALUES (1, 'super_dba', 'super_dba')`,
];

/** Tables of the metadata database that XPanel fills. It sends CREATE TABLE IF NOT EXISTS before it uses them. */
const ownTables = [
  ...['info', 'user', 'message_config', 'push_log'].map((name) => `cluster_alarm_${name}`),
  'cluster_cdc_server',
  'cluster_cdc_worker',
  'cluster_es_conf',
  'cluster_meta_info',
  'shard_max_dalay',
  'rcr_max_dalay',
];

/** Creates the account, the database and the first user of XPanel. Whatever exists stays as it is. */
export async function defineXpanelMetadata(session: SqlSession): Promise<void> {
  for (const statement of definitions) await session.query(statement);
  const users = await session.rows(`SELECT id FROM ${tools}.kunlun_user LIMIT 1`);
  if (users.length === 0) for (const statement of firstUser) await session.query(statement);
  for (const table of ownTables) {
    const name = `${quoteIdentifier(metadataDatabaseName)}.${quoteIdentifier(table)}`;
    await session.query(`GRANT CREATE, SELECT, INSERT, UPDATE, DELETE ON ${name} TO ${xpanelRole}`);
  }
  // XPanel raises an alarm for each dead row, also for this one, which is no machine.
  await session.query(
    `UPDATE ${quoteIdentifier(metadataDatabaseName)}.server_nodes SET node_stats = DEFAULT WHERE hostaddr = 'pseudo_server_useless'`,
  );
  await hidePasswords(session);
  await session.query(`GRANT kluster_monitor, ${xpanelRole} TO pgx`);
  await session.query('SET DEFAULT ROLE ALL TO pgx');
}

/** Whether new compute nodes need the role of XPanel. */
export async function usesXpanel(sql: Sql): Promise<boolean> {
  return (await sql.rows('SELECT 1 FROM mysql.user WHERE User = ?', [xpanelRole], () => true)).length > 0;
}

/** XPanel sends the name under which its user has logged in, which it compares without case. */
export async function isJobOfXpanel(sql: Sql, job: JobId): Promise<boolean> {
  const finds = async (query: string, value: string | number): Promise<boolean> =>
    (await sql.rows(query, [value], () => true)).length > 0;
  return (
    (await finds(
      "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = 'kunlun_user'",
      tools,
    )) &&
    finds(
      `SELECT 1 FROM kluster_jobs JOIN ${tools}.kunlun_user
           ON user_name = CONVERT(name USING utf8mb4) COLLATE utf8mb4_general_ci WHERE job_id = ?`,
      job,
    )
  );
}

interface Statements {
  query(statement: string): Promise<readonly SqlRow[]>;
  execute(statement: string, values: readonly (string | number)[]): Promise<unknown>;
}

/**
 * Everybody knows the password of `pgx`, so the public tables must not have that of applications. XPanel logs in with the account
 * of `comp_nodes`. Restores need the application's role, so it moves to `extra_props`, with the stored form of its password.
 */
async function hidePasswords(sql: Statements): Promise<void> {
  const database = quoteIdentifier(metadataDatabaseName);
  for (const row of await sql.query(`SELECT id, user_name, passwd FROM ${database}.comp_nodes`)) {
    const [user, password] = [textOf(row, 'user_name'), textOf(row, 'passwd')];
    if (user === xpanelRole) continue;
    await sql.execute(
      `UPDATE ${database}.comp_nodes
          SET user_name = ?, passwd = ?, extra_props = JSON_OBJECT('application', ?, 'verifier', ?)
        WHERE id = ? AND user_name = ? AND passwd = ?`,
      [xpanelRole, xpanelRole, user, scramVerifier(password), numberOf(row, 'id'), user, password],
    );
  }
  await sql.execute(`UPDATE ${database}.proxysql_nodes SET passwd = NULL WHERE passwd IS NOT NULL`, []);
}

/** For each transaction that writes the password of an application to a public table. */
export async function hidePasswordsFromXpanel(sql: Sql): Promise<void> {
  if (!(await usesXpanel(sql))) return;
  await hidePasswords({
    query: (statement) => sql.rows(statement, [], (row) => row),
    execute: (statement, values) => sql.execute(statement, values),
  });
}
