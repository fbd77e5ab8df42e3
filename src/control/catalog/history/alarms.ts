import type { AlarmLevel } from '../../../base/core/alarm-address.ts';
import type { AlarmJson, AlarmQuery } from '../../../base/core/api/alarm-json.ts';
import { isJsonObject, type JsonObject } from '../../../base/core/json.ts';
import { dateOf, oneOf } from '../database/columns.ts';
import { firstRow, givenIds, numberOf, textOf, textOrNull, type Sql, type SqlRow } from '../database/sql.ts';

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

export interface AlarmFilter extends AlarmQuery {
  readonly limit: number;
  /** Only alarms of these clusters. */
  readonly clusters?: readonly number[] | undefined;
}

/** The name under which the manager closes an alarm whose problem has gone. */
const closer = 'kluster';

/** Other consoles add alarms too. Those have no problem that could end, and may have any text as `job_info`. */
const lasts = `(open_problem IS NOT NULL OR status = 'unhandled')`;
const selectAlarms = `
  SELECT id, alarm_type, alarm_level, status, cluster_id, shardid, job_id, occur_timestamp, handle_time, handler_name,
         ${lasts} AS lasts, IF(JSON_VALID(job_info), job_info, JSON_OBJECT('message', job_info)) AS info
    FROM cluster_alarm_info`;

function parseAlarm(row: SqlRow): AlarmJson {
  const info: unknown = JSON.parse(textOf(row, 'info'));
  const told = (key: string): string | null => {
    const value = isJsonObject(info) ? info[key] : null;
    return typeof value === 'string' ? value : null;
  };
  const id = (column: string): number | null =>
    textOrNull(row, column) === null ? null : numberOf(row, column);
  const [ip, port, handler] = [told('ip'), told('port'), textOrNull(row, 'handler_name')];
  const whileLasting = textOf(row, 'status') === 'unhandled' ? 'open' : 'handled';
  return {
    alarm_id: numberOf(row, 'id'),
    type: textOf(row, 'alarm_type'),
    level: oneOf(row, 'alarm_level', ['FATAL', 'ERROR', 'WARNING']),
    state: numberOf(row, 'lasts') === 1 ? whileLasting : 'ended',
    cluster_id: id('cluster_id'),
    shard_id: id('shardid'),
    job_id: id('job_id'),
    address: ip === null || port === null ? ip : `${ip}:${port}`,
    message: told('message') ?? '',
    opened_at: dateOf(row, 'occur_timestamp').toISOString(),
    handled_by: handler === closer ? null : handler,
    closed_at: textOrNull(row, 'handle_time') === null ? null : dateOf(row, 'handle_time').toISOString(),
  };
}

/** Alarms that consoles show and people answer (cluster_alarm_info). */
export class Alarms {
  /**
   * Opens an alarm for each new problem, and closes the alarms of problems that have ended. An alarm that a
   * user has handled is not opened again while its problem lasts.
   * @param suspected open no alarm yet, but keep one that a former leader has opened
   */
  async keep(sql: Sql, problems: readonly Problem[], suspected: readonly Problem[] = []): Promise<void> {
    const keys = JSON.stringify([...problems, ...suspected].map(({ key }) => key));
    const gone = 'open_problem IS NOT NULL AND NOT JSON_CONTAINS(?, JSON_QUOTE(open_problem))';
    await sql.execute(`${tellTargets} WHERE ${gone} AND status = 'unhandled'`, ['closed', keys]);
    await sql.execute(
      `UPDATE cluster_alarm_info
          SET handle_time = IF(status = 'unhandled', NOW(6), handle_time),
              handler_name = IF(status = 'unhandled', '${closer}', handler_name),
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

  /** For something that has happened once. The alarm lasts until a user handles it; meanwhile the shard gets no second one with this message. */
  async raise(sql: Sql, problem: Omit<Problem, 'key'>): Promise<void> {
    const same = `SELECT 1 FROM cluster_alarm_info
      WHERE status = 'unhandled' AND alarm_type = ? AND shardid <=> ? AND JSON_EXTRACT(job_info, '$.message') = JSON_EXTRACT(?, '$.message')`;
    if (await firstRow(sql, same, [problem.type, problem.shardId, JSON.stringify(problem.info)], () => true))
      return;
    await this.#open(sql, { ...problem, key: null });
  }

  /** Newest first. */
  list(sql: Sql, { lasting, before, limit, clusters }: AlarmFilter): Promise<readonly AlarmJson[]> {
    const wanted = [lasting, before].map((value) => (value === undefined ? null : String(Number(value))));
    return sql.rows(
      `${selectAlarms} WHERE (? IS NULL OR ${lasts} = ?) AND (? IS NULL OR id < ?) AND (? IS NULL OR cluster_id IN ${givenIds})
        ORDER BY id DESC LIMIT ?`,
      [
        ...wanted.flatMap((value) => [value, value]),
        ...(clusters === undefined ? [null, '[]'] : ['given', JSON.stringify(clusters)]),
        String(limit),
      ],
      parseAlarm,
    );
  }

  find(sql: Sql, id: number): Promise<AlarmJson | undefined> {
    return firstRow(sql, `${selectAlarms} WHERE id = ?`, [String(id)], parseAlarm);
  }

  /** Has no effect on an alarm that is handled already, or has ended. */
  async markHandled(sql: Sql, id: number, by: string): Promise<void> {
    await sql.execute(
      `UPDATE cluster_alarm_info SET status = 'handled', handle_time = NOW(6), handler_name = LEFT(?, 128)
        WHERE id = ? AND status = 'unhandled'`,
      [by, String(id)],
    );
  }

  /** Deletes old closed alarms, and the log of old messages. */
  async forget(sql: Sql, days: number, limit = 2000): Promise<number> {
    const since = 'NOW(6) - INTERVAL ROUND(? * 864e2) SECOND';
    const values = [String(days), String(limit)];
    const alarms = await sql.execute(
      `DELETE FROM cluster_alarm_info WHERE open_problem IS NULL AND status <> 'unhandled' AND occur_timestamp < ${since} LIMIT ?`,
      values,
    );
    const pushes = await sql.execute(
      `DELETE FROM cluster_alarm_push_log WHERE create_at < UNIX_TIMESTAMP(${since}) LIMIT ?`,
      values,
    );
    return alarms.affectedRows + pushes.affectedRows;
  }

  async #open(sql: Sql, problem: Omit<Problem, 'key'> & { readonly key: string | null }): Promise<void> {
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
