import type { SqlSession } from '../../src/base/engines/sql.ts';
import type { HostPort } from '../../src/base/core/model.ts';
import { sharedAbort } from '../../src/base/core/shared-abort.ts';
import { pause } from '../../src/base/core/timing.ts';
import {
  closeMysql,
  MysqlSession,
  openMysql,
  type MysqlLink,
} from '../../src/base/engines/mysql/session/connection.ts';
import { metadataDatabaseName } from '../../src/control/catalog/database/database.ts';
import { type CompPlace, type Layout, passwordOf } from './layout.ts';
import { chunks } from '../../src/base/core/worker-pool.ts';

function summaryOf({ cluster, id }: CompPlace): string {
  const [own, node] = [`WHERE cluster_id = ${String(cluster)}`, String(id)];
  return `SELECT (SELECT MAX(id) FROM ddl_ops_log_cluster_${String(cluster)}) AS entry,
            (SELECT SUM(CRC32(CONCAT_WS(' ', comp_id, alone, excluded, fence, fenced_shard))) FROM kluster_members ${own}) AS members,
            (SELECT SUM(counted) FROM kluster_table_counts ${own} AND name_hash = 0) AS counted,
            (SELECT newest FROM kluster_turns ${own} AND id = 0) AS turn,
            EXISTS (SELECT 1 FROM kluster_lockers ${own} AND comp_id <> ${node}) AS lockers,
            EXISTS (SELECT 1 FROM kluster_advisory_locks ${own} AND is_granted = 0) AS claims,
            EXISTS (SELECT 1 FROM kluster_waits ${own} AND waits <> '') AS waits,
            EXISTS (SELECT 1 FROM kluster_questions ${own} AND comp_id = ${node} AND NOT is_taken) AS questions,
            (SELECT GROUP_CONCAT(comp_id) FROM kluster_members ${own} AND comp_id <> ${node}) AS peers,
            EXISTS (SELECT 1 FROM kluster_ddl_progress ${own} AND comp_id <> ${node}) AS mute`;
}

/** What an idle compute node sends in this second: see `compute/src/cluster/`. */
function statementsOf({ cluster, id }: CompPlace, second: number): readonly string[] {
  const [own, node] = [`WHERE cluster_id = ${String(cluster)}`, String(id)];
  const bySeconds = [
    [1, `UPDATE kluster_members SET seen = NOW(3) ${own} AND comp_id = ${node} AND NOT excluded`],
    [2, `UPDATE kluster_ddl_progress SET seen = NOW(3) ${own} AND comp_id = ${node}`],
    [2, `SELECT comp_id, beat, seconds FROM kluster_leases ${own} AND comp_id <> ${node}`],
    [3, `UPDATE kluster_leases SET beat = beat + 1 ${own} AND comp_id = ${node}`],
    [4, 'EXECUTE summary'],
  ] as const;
  return bySeconds.flatMap(([seconds, statement]) => ((second + id) % seconds === 0 ? [statement] : []));
}

/** A thousand running threads would take the two cores from the manager, which has its own machine in a fleet of this size. */
const senders = 8;

/** Runs `work` while each compute node has a session with the metadata server, under the account of its cluster. */
export async function withComputeLoad<T>(
  layout: Layout,
  metadata: HostPort,
  work: () => Promise<T>,
): Promise<T> {
  const over = sharedAbort();
  const never = sharedAbort().signal;
  const links: MysqlLink[] = [];
  const open = async (comp: CompPlace): Promise<SqlSession> => {
    const address = {
      ...metadata,
      user: `kluster_compute_${String(comp.cluster)}`,
      password: passwordOf('metadata'),
      database: metadataDatabaseName,
      severalStatements: true,
      connectTimeoutMs: 60_000,
      statementTimeoutMs: 60_000,
    };
    const link = await openMysql(address, never);
    links.push(link);
    const session = new MysqlSession(address, never, link);
    await session.execute('SET @summary = ?', [summaryOf(comp)]);
    await session.query('PREPARE summary FROM @summary');
    return session;
  };
  const send = async (comps: readonly CompPlace[]): Promise<void> => {
    const sessions = new Map<CompPlace, SqlSession>();
    for (const comp of comps) sessions.set(comp, await open(comp));
    for (let second = 0; !over.signal.aborted; second += 1) {
      const next = pause(1000);
      for (const [comp, session] of sessions) await session.query(statementsOf(comp, second).join(';'));
      await next;
    }
  };
  const all = layout.comps();
  const load = Promise.allSettled([...chunks(all, Math.ceil(all.length / senders))].map(send));
  let result: T;
  try {
    result = await work();
  } finally {
    over.abort();
    await load;
    for (const link of links) closeMysql(link);
  }
  for (const ended of await load) if (ended.status === 'rejected') throw ended.reason;
  return result;
}
