import type { HostPort } from '../../core/model.ts';
import { numberOf, textOf, type SqlSession } from '../sql.ts';

/** MySQL Router looks for the servers of a shard in a database with this name, in the shard itself. */
export const proxySchema = 'mysql_innodb_cluster_metadata';
/** The name of every shard in its own directory: no proxy knows two. */
export const proxyDirectoryId = 'kluster';

/** A higher number makes existing directories again. */
const format = 1;

/** The servers of a shard, for its proxies. */
export interface ProxyDirectory {
  readonly members: readonly HostPort[];
  /** As the manager has recorded it. */
  readonly primary: HostPort;
}

const endpoint = "CONCAT(IF(LOCATE(':', hostaddr) > 0, CONCAT('[', hostaddr, ']'), hostaddr), ':', port)";
const variable = (name: string): string =>
  `(SELECT VARIABLE_VALUE FROM performance_schema.global_variables WHERE VARIABLE_NAME = '${name}')`;
const isOpen = `${variable('super_read_only')} = 'OFF'`;
const isSelf = `(hostaddr = ${variable('report_host')} AND port = ${variable('report_port')})`;

/**
 * The views that MySQL Router reads of an InnoDB ReplicaSet (metadata version 2.2). Each server answers for
 * itself: one that accepts writes calls itself the primary, all others answer with view 0, which is lower than
 * any that a proxy has seen. So a proxy finds a new primary without being told. Of two servers that accept
 * writes, the one that the manager recorded last has the higher view.
 */
const views: Readonly<Record<string, string>> = {
  schema_version: 'SELECT 2 AS major, 2 AS minor, 0 AS patch',
  v2_ar_clusters: `SELECT '${proxyDirectoryId}' AS cluster_id, '${proxyDirectoryId}' AS cluster_name`,
  v2_this_instance: `SELECT '${proxyDirectoryId}' AS cluster_id, '${proxyDirectoryId}' AS cluster_name, 'ar' AS cluster_type`,
  // Otherwise proxies try to write the time of their last look.
  v2_router_options: `SELECT 0 AS router_id, '{"stats_updates_frequency": 0}' AS router_options`,
  v2_routers:
    "SELECT 0 AS router_id, '' AS address, 'kluster' AS router_name, '{}' AS attributes, '{}' AS options",
  v2_instances: `SELECT ${endpoint} AS instance_id, '${proxyDirectoryId}' AS cluster_id, ${endpoint} AS label, ${endpoint} AS address, ${endpoint} AS endpoint, NULL AS xendpoint, '{}' AS attributes FROM kluster_members`,
  v2_ar_members: `SELECT IF(${isOpen}, turn, 0) AS view_id, '${proxyDirectoryId}' AS cluster_id, ${endpoint} AS instance_id, IF(${isSelf}, ${variable('server_uuid')}, ${endpoint}) AS member_id, IF(${isSelf} AND ${isOpen}, 'PRIMARY', 'SECONDARY') AS member_role FROM kluster_members JOIN (SELECT turn FROM kluster_directory) AS directory`,
};

const address = 'hostaddr varchar(255) CHARACTER SET ascii NOT NULL, port smallint unsigned NOT NULL';

/** Makes the directory of a shard, or corrects it, on the primary. Writes only what differs. */
export async function keepProxyDirectory(session: SqlSession, wanted: ProxyDirectory): Promise<void> {
  if ((await formatOf(session)) !== format) await makeDirectory(session);
  await keepMembers(session, wanted.members);
  const { hostaddr, port } = wanted.primary;
  const [row] = await session.rows(`SELECT hostaddr, port FROM ${proxySchema}.kluster_directory`);
  if (row !== undefined && textOf(row, 'hostaddr') === hostaddr && numberOf(row, 'port') === port) return;
  await session.execute(
    `UPDATE ${proxySchema}.kluster_directory SET turn = turn + 1, hostaddr = ?, port = ?`,
    [hostaddr, port],
  );
}

async function formatOf(session: SqlSession): Promise<number | null> {
  const tables = await session.rows(
    "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = 'kluster_directory'",
    [proxySchema],
  );
  if (tables.length === 0) return null;
  const [row] = await session.rows(`SELECT format FROM ${proxySchema}.kluster_directory`);
  return row === undefined ? null : numberOf(row, 'format');
}

/** The row comes last, so that an interrupted start is repeated. */
async function makeDirectory(session: SqlSession): Promise<void> {
  await session.query(`CREATE DATABASE IF NOT EXISTS ${proxySchema}`);
  await session.query(
    `CREATE TABLE IF NOT EXISTS ${proxySchema}.kluster_members (${address}, PRIMARY KEY (hostaddr, port))`,
  );
  await session.query(
    `CREATE TABLE IF NOT EXISTS ${proxySchema}.kluster_directory (
       id tinyint NOT NULL PRIMARY KEY, format smallint NOT NULL, turn int unsigned NOT NULL, ${address})`,
  );
  await session.query(`USE ${proxySchema}`);
  for (const [name, definition] of Object.entries(views)) {
    await session.query(`CREATE OR REPLACE VIEW ${name} AS ${definition}`);
  }
  await session.execute(
    `INSERT INTO kluster_directory (id, format, turn, hostaddr, port) VALUES (1, ?, 1, '', 0) AS made
     ON DUPLICATE KEY UPDATE format = made.format`,
    [format],
  );
}

async function keepMembers(session: SqlSession, wanted: readonly HostPort[]): Promise<void> {
  const rows = await session.rows(`SELECT hostaddr, port FROM ${proxySchema}.kluster_members`);
  const found = rows.map((row) => ({ hostaddr: textOf(row, 'hostaddr'), port: numberOf(row, 'port') }));
  const isIn = (all: readonly HostPort[], { hostaddr, port }: HostPort): boolean =>
    all.some((other) => other.hostaddr === hostaddr && other.port === port);
  for (const member of wanted.filter((each) => !isIn(found, each))) {
    await session.execute(
      `INSERT IGNORE INTO ${proxySchema}.kluster_members (hostaddr, port) VALUES (?, ?)`,
      [member.hostaddr, member.port],
    );
  }
  for (const member of found.filter((each) => !isIn(wanted, each))) {
    await session.execute(`DELETE FROM ${proxySchema}.kluster_members WHERE hostaddr = ? AND port = ?`, [
      member.hostaddr,
      member.port,
    ]);
  }
}
