import { underscoreAddress, type HostPort, type Shard } from '../../base/core/model.ts';
import { shardId, type ShardId } from '../../base/core/ids.ts';
import { failoverCauses, type FailoverCause, type FailoverJson } from '../../base/core/api/topology-json.ts';
import { isJsonObject } from '../../base/core/json.ts';
import { givenIds, numberOf, textOf, textOrNull, type Sql } from './database/sql.ts';

/** The failure that has led to a failover. Times are in ms since 1970, on the clock of the manager. */
export interface FailureOnset {
  readonly cause: FailoverCause;
  readonly reason: string;
  /** An estimate. */
  readonly failedAt: number;
  readonly detectedAt: number;
}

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
  /** Only with the first step. */
  readonly onset?: FailureOnset;
}

/** As distances from the step, because the metadata server's clock gives the steps their times. */
function storedFailure({ cause, reason, failedAt, detectedAt }: FailureOnset): object {
  const now = Date.now();
  return { cause, reason, failed_ms_before: now - failedAt, detected_ms_before: now - detectedAt };
}

function failureOf(stored: string | null, firstStepAt: string): FailoverJson['failure'] {
  const failure: unknown = JSON.parse(stored ?? 'null');
  if (!isJsonObject(failure)) return null;
  const cause = failoverCauses.find((known) => known === failure['cause']);
  const { reason } = failure;
  if (cause === undefined || typeof reason !== 'string') return null;
  const before = (key: string): string =>
    new Date(Date.parse(firstStepAt) - Number(failure[key])).toISOString();
  return { cause, reason, at: before('failed_ms_before'), detected_at: before('detected_ms_before') };
}

/** A switchover has measured its pause. After a failure, the outage lasts until a primary accepts writes. */
function outageOf(failure: FailoverJson['failure'], steps: FailoverJson['steps']): number | null {
  if (failure === null) {
    const [paused] = steps.flatMap(({ text }) => /writes paused for (\d+) ms/.exec(text)?.[1] ?? []);
    return paused === undefined ? null : Number(paused);
  }
  const opened = steps.find(
    ({ step, text }) => ['open', 'elect'].includes(step) && text.endsWith('accepts writes'),
  );
  return opened === undefined ? null : Date.parse(opened.at) - Date.parse(failure.at);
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
              COALESCE(JSON_VALUE(step.consfailover_msg, '$.sw_type'), 'auto') AS sw_type,
              JSON_EXTRACT(step.consfailover_msg, '$.failure') AS failure, shard.name AS shard_name
         FROM rbr_consfailover AS step
         LEFT JOIN shards AS shard ON shard.id = step.shard_id
         JOIN (SELECT taskid, MAX(id) AS newest FROM rbr_consfailover WHERE cluster_id = ? AND taskid IS NOT NULL
                GROUP BY taskid ORDER BY newest DESC LIMIT ?) AS task ON task.taskid = step.taskid
        WHERE step.cluster_id = ? ORDER BY task.newest DESC, step.timestamp, step.id`,
      [String(cluster), String(limit), String(cluster)],
      (row) => ({
        task: textOf(row, 'taskid'),
        shard_id: numberOf(row, 'shard_id'),
        shard_name: textOrNull(row, 'shard_name'),
        switch_type: textOf(row, 'sw_type'),
        failure: textOrNull(row, 'failure'),
        from: textOrNull(row, 'host'),
        to: textOrNull(row, 'new_master_host'),
        step: textOf(row, 'step'),
        text: textOrNull(row, 'description') ?? '',
        at: `${textOf(row, 'timestamp').replace(' ', 'T')}Z`,
      }),
    );
    return [...Map.groupBy(rows, ({ task }) => task)].flatMap(([task, steps]) => {
      const [first] = steps;
      if (first === undefined) return [];
      const { shard_id, shard_name, switch_type, from } = first;
      const failure = failureOf(first.failure, first.at);
      const to = steps.findLast((step) => step.to !== null)?.to ?? null;
      return {
        task,
        shard_id,
        shard_name,
        switch_type,
        failure,
        outage_ms: outageOf(failure, steps),
        from,
        to,
        steps: steps.map(({ step, text, at }) => ({ step, text, at })),
      };
    });
  }

  async add(sql: Sql, failover: FailoverStep): Promise<void> {
    const { shard, task, step, text, old, successor, switchType = 'auto', errorCode = 70_010 } = failover;
    const failed = step === 'Fail';
    const failure = failover.onset && { failure: storedFailure(failover.onset) };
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
        JSON.stringify({ sw_type: switchType, text, ...failure }),
        failed ? errorCode : 0,
        failed ? text : null,
      ],
    );
  }
}
