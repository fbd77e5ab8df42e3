import { instanceId, type InstanceId } from '../../../base/core/ids.ts';
import { dateOf } from '../database/columns.ts';
import { numberOf, textOf, type Sql, type SqlRow } from '../database/sql.ts';

export interface NewPendingRemoval {
  readonly instanceId: InstanceId;
  readonly hostaddr: string;
  readonly agentPort: number;
  readonly reason: string;
}

export interface PendingRemoval extends NewPendingRemoval {
  readonly since: Date;
}

const longestReason = 1024;

const parseRemoval = (row: SqlRow): PendingRemoval => ({
  instanceId: instanceId(textOf(row, 'instance_id')),
  hostaddr: textOf(row, 'hostaddr'),
  agentPort: numberOf(row, 'agent_port'),
  reason: textOf(row, 'reason'),
  since: dateOf(row, 'since'),
});

/** Instances to remove when their machine answers again. Their ports stay reserved until then. */
export class PendingRemovals {
  /** Keeps the first reason if the instance is added again. */
  async add(sql: Sql, removal: NewPendingRemoval): Promise<void> {
    const { hostaddr, instanceId: instance, agentPort, reason } = removal;
    await sql.execute(
      `INSERT INTO kluster_pending_removals (hostaddr, instance_id, agent_port, reason) VALUES (?, ?, ?, ?)
       ON DUPLICATE KEY UPDATE hostaddr = kluster_pending_removals.hostaddr`,
      [hostaddr, instance, agentPort, reason.slice(0, longestReason)],
    );
  }

  /** Pending removals of one host or of all, oldest first. */
  list(sql: Sql, hostaddr?: string): Promise<readonly PendingRemoval[]> {
    return sql.rows(
      `SELECT * FROM kluster_pending_removals WHERE ? IS NULL OR hostaddr = ? ORDER BY since, instance_id`,
      [hostaddr ?? null, hostaddr ?? null],
      parseRemoval,
    );
  }

  /** Gives up the instances of machines that are no longer registered. @returns their number */
  async forget(
    sql: Sql,
    { days, limit }: { readonly days: number; readonly limit: number },
  ): Promise<number> {
    const { affectedRows } = await sql.execute(
      `DELETE FROM kluster_pending_removals WHERE since < NOW(6) - INTERVAL ? DAY
          AND hostaddr NOT IN (SELECT hostaddr FROM server_nodes WHERE machine_type IS NOT NULL)
        LIMIT ${String(limit)}`,
      [days],
    );
    return affectedRows;
  }

  async remove(sql: Sql, removal: Pick<PendingRemoval, 'hostaddr' | 'instanceId'>): Promise<void> {
    await sql.execute('DELETE FROM kluster_pending_removals WHERE hostaddr = ? AND instance_id = ?', [
      removal.hostaddr,
      removal.instanceId,
    ]);
  }
}
