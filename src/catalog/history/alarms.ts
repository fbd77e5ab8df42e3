import type { AlarmLevel } from '../../core/alarm-address.ts';
import type { JsonObject } from '../../core/json.ts';
import { textOf, type Sql } from '../database/sql.ts';

/** Something that is wrong now. */
export interface Problem {
  /** Tells it from all others that there are. */
  readonly key: string;
  /** As consoles know them: `machine_offline`, or the type of a job that has failed. */
  readonly type: string;
  readonly level: AlarmLevel;
  readonly clusterId: number | null;
  readonly shardId: number | null;
  readonly computeNodeId: number | null;
  readonly jobId?: number;
  /** The data that consoles show: ip, port, message. */
  readonly info: JsonObject;
}

/** Tells the targets that want this level. */
const tellTargets = `
  INSERT INTO kluster_alarm_messages (target, alarm_id, event, created_at)
  SELECT target.name, alarm.id, ?, UTC_TIMESTAMP(3)
    FROM cluster_alarm_info AS alarm
    JOIN kluster_alarm_targets AS target ON alarm.alarm_level + 0 <= target.level + 0`;

/** Alarms that consoles show and people answer (cluster_alarm_info). */
export class Alarms {
  /**
   * Opens an alarm for each new problem, and closes the alarms of problems that have ended. An alarm that a
   * user has handled is not opened again while its problem lasts.
   */
  async keep(sql: Sql, problems: readonly Problem[]): Promise<void> {
    const keys = JSON.stringify(problems.map(({ key }) => key));
    const gone = 'open_problem IS NOT NULL AND NOT JSON_CONTAINS(?, JSON_QUOTE(open_problem))';
    await sql.execute(`${tellTargets} WHERE ${gone} AND status = 'unhandled'`, ['closed', keys]);
    await sql.execute(
      `UPDATE cluster_alarm_info
          SET handle_time = IF(status = 'unhandled', NOW(6), handle_time),
              handler_name = IF(status = 'unhandled', 'kluster', handler_name),
              status = IF(status = 'unhandled', 'handled', status), open_problem = NULL
        WHERE ${gone}`,
      [keys],
    );
    const open = await sql.rows(
      'SELECT open_problem FROM cluster_alarm_info WHERE open_problem IS NOT NULL',
      [],
      (row) => textOf(row, 'open_problem'),
    );
    for (const problem of problems.filter(({ key }) => !open.includes(key))) await this.#open(sql, problem);
  }

  /** Deletes old closed alarms, and the log of old messages. */
  async forget(sql: Sql, days: number): Promise<void> {
    await sql.execute(
      `DELETE FROM cluster_alarm_info
        WHERE open_problem IS NULL AND status <> 'unhandled' AND occur_timestamp < NOW(6) - INTERVAL ? DAY`,
      [String(days)],
    );
    await sql.execute(
      'DELETE FROM cluster_alarm_push_log WHERE create_at < UNIX_TIMESTAMP(NOW(6) - INTERVAL ? DAY)',
      [String(days)],
    );
  }

  async #open(sql: Sql, problem: Problem): Promise<void> {
    const { key, type, level, clusterId, shardId, computeNodeId, jobId, info } = problem;
    const { insertId } = await sql.execute(
      `INSERT INTO cluster_alarm_info
         (alarm_type, alarm_level, cluster_id, shardid, compnodeid, job_id, job_info, open_problem)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
      [type, level, clusterId, shardId, computeNodeId, jobId ?? null, JSON.stringify(info), key],
    );
    await sql.execute(`${tellTargets} WHERE alarm.id = ?`, ['opened', insertId]);
  }
}
