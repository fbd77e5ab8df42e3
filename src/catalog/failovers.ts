import { underscoreAddress, type HostPort, type Shard } from '../core/model.ts';
import { shardId, type ShardId } from '../core/ids.ts';
import { groupBy } from '../core/group-by.ts';
import type { FailoverJson } from '../core/api/topology-json.ts';
import { givenIds, numberOf, textOf, textOrNull, type Sql } from './database/sql.ts';

export interface FailoverStep {
  readonly shard: Shard;
  /** Default: auto. */
  readonly switchType?: 'auto' | 'manual' | 'degrade';
  /** Identifies the steps of one failover. */
  readonly task: string;
  /** `Fail` for a failed step; consoles highlight this word. */
  readonly step: string;
  readonly text: string;
  /** Error code of a `Fail` step; default: the failover did not end in time. */
  readonly errorCode?: number;
  readonly old: HostPort;
  readonly successor?: HostPort;
}

/** The history of failovers, switchovers and changed acknowledgements: rbr_consfailover, one row per step. */
export class Failovers {
  /**
   * Number of automatic failovers of each shard in the last `seconds`. Shards without any are not in the
   * result.
   */
  async countAutomatic(
    sql: Sql,
    shards: readonly ShardId[],
    seconds: number,
  ): Promise<ReadonlyMap<ShardId, number>> {
    const counts = await sql.rows(
      `SELECT shard.id, COUNT(*) AS count
         FROM shards AS shard
         JOIN rbr_consfailover AS step ON step.cluster_id = shard.db_cluster_id AND step.shard_id = shard.id
        WHERE shard.id IN ${givenIds} AND step.step = 'promote' AND step.timestamp > NOW(6) - INTERVAL ? SECOND
          AND JSON_VALUE(step.consfailover_msg, '$.sw_type') = 'auto'
        GROUP BY shard.id`,
      [JSON.stringify(shards), seconds],
      (row) => [shardId(numberOf(row, 'id')), numberOf(row, 'count')] as const,
    );
    return new Map(counts);
  }

  /** Adds the missing steps of a shard. Two steps with the same text count as one. */
  async addMissing(sql: Sql, shard: Shard, steps: readonly Omit<FailoverStep, 'shard'>[]): Promise<void> {
    for (const step of steps) {
      const known = await sql.rows(
        'SELECT id FROM rbr_consfailover WHERE taskid = ? AND step = ? AND description = ? LIMIT 1',
        [step.task, step.step, step.text],
        (row) => numberOf(row, 'id'),
      );
      if (known.length === 0) await this.add(sql, { shard, ...step });
    }
  }

  /** The newest failovers of a cluster, newest first, each with its steps. */
  async list(sql: Sql, cluster: number, limit: number): Promise<readonly FailoverJson[]> {
    const rows = await sql.rows(
      `SELECT step.taskid, step.shard_id, step.host, step.new_master_host, step.step, step.description, step.timestamp,
              COALESCE(JSON_VALUE(step.consfailover_msg, '$.sw_type'), 'auto') AS sw_type
         FROM rbr_consfailover AS step
         JOIN (SELECT taskid, MAX(id) AS newest FROM rbr_consfailover WHERE cluster_id = ? AND taskid IS NOT NULL
                GROUP BY taskid ORDER BY newest DESC LIMIT ?) AS task ON task.taskid = step.taskid
        WHERE step.cluster_id = ? ORDER BY task.newest DESC, step.timestamp, step.id`,
      [String(cluster), String(limit), String(cluster)],
      (row) => ({
        task: textOf(row, 'taskid'),
        shard_id: numberOf(row, 'shard_id'),
        switch_type: textOf(row, 'sw_type'),
        from: textOrNull(row, 'host'),
        to: textOrNull(row, 'new_master_host'),
        step: textOf(row, 'step'),
        text: textOrNull(row, 'description') ?? '',
        at: `${textOf(row, 'timestamp').replace(' ', 'T')}Z`,
      }),
    );
    return [...groupBy(rows, ({ task }) => task)].flatMap(([task, steps]) => {
      const [first] = steps;
      if (first === undefined) return [];
      const { shard_id, switch_type, from } = first;
      const to = steps.findLast((step) => step.to !== null)?.to ?? null;
      return {
        task,
        shard_id,
        switch_type,
        from,
        to,
        steps: steps.map(({ step, text, at }) => ({ step, text, at })),
      };
    });
  }

  async add(sql: Sql, failover: FailoverStep): Promise<void> {
    const { shard, task, step, text, old, successor, switchType = 'auto', errorCode = 70_010 } = failover;
    const failed = step === 'Fail';
    await sql.execute(
      `INSERT INTO rbr_consfailover (host, shard_id, cluster_id, taskid, step, new_master_host, description,
         consfailover_msg, err_code, err_msg) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      [
        underscoreAddress(old),
        shard.id,
        shard.clusterId,
        task,
        step,
        successor === undefined ? null : underscoreAddress(successor),
        text,
        JSON.stringify({ sw_type: switchType, text }),
        failed ? errorCode : 0,
        failed ? text : null,
      ],
    );
  }
}
