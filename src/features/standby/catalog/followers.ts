import { numberOf, textOf, type Sql, type SqlRow } from '../../../control/catalog/database/sql.ts';
import { clusterId, type ClusterId } from '../../../base/core/ids.ts';
import type { AgentPlace } from '../../../base/core/model.ts';

/** A machine that may have the operation and the spool of a follower. The record outlasts the pair until both are removed. */
export interface FollowerPlace extends AgentPlace {
  /** Unique; also the beginning of the operation's key. */
  readonly spool: string;
  readonly cluster: ClusterId;
  readonly turn: number;
  /** Of all in its request that cannot change while it runs. */
  readonly digest: string;
  /** It waits for its removal. A cluster has at most one other follower. */
  readonly isRetired: boolean;
}

const parsePlace = (row: SqlRow): FollowerPlace => ({
  spool: textOf(row, 'spool'),
  cluster: clusterId(numberOf(row, 'cluster_id')),
  hostaddr: textOf(row, 'hostaddr'),
  agentPort: numberOf(row, 'agent_port'),
  turn: numberOf(row, 'turn'),
  digest: textOf(row, 'digest'),
  isRetired: numberOf(row, 'is_retired') === 1,
});

const selectPlaces =
  'SELECT spool, cluster_id, hostaddr, agent_port, turn, digest, is_retired FROM kluster_followers';

export const followers = {
  async present(sql: Sql, cluster: ClusterId): Promise<FollowerPlace | undefined> {
    return (
      await sql.rows(`${selectPlaces} WHERE cluster_id = ? AND NOT is_retired`, [cluster], parsePlace)
    )[0];
  },

  retired: (sql: Sql): Promise<readonly FollowerPlace[]> =>
    sql.rows(`${selectPlaces} WHERE is_retired`, [], parsePlace),

  /** It replaces the present follower of the cluster. */
  async put(sql: Sql, { spool, cluster, hostaddr, agentPort, turn, digest }: FollowerPlace): Promise<void> {
    await followers.retire(sql, cluster);
    await sql.execute(
      `REPLACE INTO kluster_followers (spool, cluster_id, hostaddr, agent_port, turn, digest, is_retired)
       VALUES (?, ?, ?, ?, ?, ?, 0)`,
      [spool, cluster, hostaddr, agentPort, turn, digest],
    );
  },

  async retire(sql: Sql, cluster: ClusterId): Promise<void> {
    await sql.execute('UPDATE kluster_followers SET is_retired = 1 WHERE cluster_id = ?', [cluster]);
  },

  async remove(sql: Sql, spool: string): Promise<void> {
    await sql.execute('DELETE FROM kluster_followers WHERE spool = ?', [spool]);
  },
};
