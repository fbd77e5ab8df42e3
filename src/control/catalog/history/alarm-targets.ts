import Value from 'typebox/value';
import {
  alarmAddress,
  alarmLevels,
  type AlarmAddress,
  type AlarmLevel,
} from '../../../base/core/alarm-address.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { isJsonObject, type JsonObject } from '../../../base/core/json.ts';
import { seal, unseal } from '../../../base/core/trust/seal.ts';
import { dateOf, oneOf } from '../database/columns.ts';
import { numberOf, textOf, textOrNull, type Sql, type SqlRow } from '../database/sql.ts';

export interface AlarmTarget {
  readonly name: string;
  /** The least serious level that is sent. */
  readonly level: AlarmLevel;
  readonly address: AlarmAddress;
}

export interface AlarmTargetState extends AlarmTarget {
  /** Failed attempts in a row. */
  readonly failures: number;
  /** Why the last message could not be sent; null: it was sent. */
  readonly error: string | null;
  /** Messages that were not sent yet. */
  readonly waiting: number;
}

/** One message about an alarm. */
export interface AlarmMessage {
  readonly id: number;
  readonly event: 'opened' | 'closed';
  readonly type: string;
  readonly level: AlarmLevel;
  readonly clusterId: number | null;
  readonly at: Date;
  readonly info: JsonObject;
}

const messageEvents = ['opened', 'closed'] as const;

const parseMessage = (row: SqlRow): AlarmMessage => {
  const info: unknown = JSON.parse(textOrNull(row, 'job_info') ?? '{}');
  const cluster = textOrNull(row, 'cluster_id');
  return {
    id: numberOf(row, 'id'),
    event: oneOf(row, 'event', messageEvents),
    type: textOf(row, 'alarm_type'),
    level: oneOf(row, 'alarm_level', alarmLevels),
    clusterId: cluster === null ? null : Number(cluster),
    at: dateOf(row, 'created_at'),
    info: isJsonObject(info) ? info : {},
  };
};

/**
 * Targets for messages about alarms, and the waiting messages (kluster_alarm_targets,
 * kluster_alarm_messages).
 */
export class AlarmTargets {
  readonly #key: string;

  constructor(key: string) {
    this.#key = key;
  }

  /** Replaces a target with the same name. Messages that wait are sent to the new address. */
  async put(sql: Sql, { name, level, address }: AlarmTarget): Promise<void> {
    await sql.execute(
      `INSERT INTO kluster_alarm_targets (name, level, sealed_address) VALUES (?, ?, ?) AS given
           ON DUPLICATE KEY UPDATE level = given.level, sealed_address = given.sealed_address,
                                   failures = 0, next_at = NULL, error = NULL`,
      [name, level, seal(this.#key, 'alarm-address', JSON.stringify(address))],
    );
  }

  /** @returns whether there was one */
  async remove(sql: Sql, name: string): Promise<boolean> {
    return (await sql.execute('DELETE FROM kluster_alarm_targets WHERE name = ?', [name])).affectedRows > 0;
  }

  async hasMessages(sql: Sql): Promise<boolean> {
    return (await sql.rows('SELECT 1 FROM kluster_alarm_messages LIMIT 1', [], () => true)).length > 0;
  }

  list(sql: Sql): Promise<readonly AlarmTargetState[]> {
    return this.#read(sql, 'TRUE');
  }

  /** Targets with messages that can be sent now. */
  due(sql: Sql): Promise<readonly AlarmTargetState[]> {
    return this.#read(
      sql,
      `(next_at IS NULL OR next_at <= UTC_TIMESTAMP(3))
         AND EXISTS (SELECT 1 FROM kluster_alarm_messages AS message WHERE message.target = place.name)`,
    );
  }

  /** The oldest messages that wait. */
  messages(sql: Sql, target: string, limit: number): Promise<readonly AlarmMessage[]> {
    return sql.rows(
      `SELECT message.id, event, alarm_type, alarm_level, cluster_id, job_info, created_at
         FROM kluster_alarm_messages AS message JOIN cluster_alarm_info AS alarm ON alarm.id = alarm_id
        WHERE target = ? ORDER BY message.id LIMIT ?`,
      [target, String(limit)],
      parseMessage,
    );
  }

  /** Mail addresses of the users of an XPanel console who want alarms of this type by mail. */
  async chosenInConsole(sql: Sql, alarmType: string): Promise<readonly string[]> {
    const users = await sql.rows(
      `SELECT 1 AS found FROM information_schema.COLUMNS
        WHERE TABLE_SCHEMA = 'kunlun_dba_tools_db' AND TABLE_NAME = 'kunlun_user' AND COLUMN_NAME = 'email'`,
      [],
      (row) => numberOf(row, 'found'),
    );
    if (users.length === 0) return [];
    // XPanel 1.1 has a row for each user, 1.2 one for each type.
    return sql.rows(
      `SELECT DISTINCT email FROM cluster_alarm_user AS choice, kunlun_dba_tools_db.kunlun_user AS user
        WHERE (alarm_type = ? AND user.id = choice.uid AND choice.status = 1 AND FIND_IN_SET('mail', alarm_to_user)
               OR choice.id = ? AND FIND_IN_SET(user.id, accept_user) AND FIND_IN_SET('mail', push_type))
          AND email REGEXP '^[^[:space:]@<>,;:]+@[^[:space:]@<>,]+$' ORDER BY email`,
      [alarmType, alarmType],
      (row) => textOf(row, 'email'),
    );
  }

  /** Consoles list this log. `outcome`: why it was given up, or an empty text. */
  async finish(
    sql: Sql,
    { name, address }: AlarmTarget,
    message: AlarmMessage,
    outcome: string,
  ): Promise<void> {
    await sql.execute(
      `INSERT INTO cluster_alarm_push_log (alarm_type, push_type, content, content_res, create_at)
       VALUES (?, ?, ?, ?, UNIX_TIMESTAMP())`,
      [message.type, address.kind, `${message.event} to ${name}`, outcome === '' ? 'success' : outcome],
    );
    await sql.execute('DELETE FROM kluster_alarm_messages WHERE id = ?', [message.id]);
    await sql.execute(
      `UPDATE kluster_alarm_targets SET failures = 0, next_at = NULL, error = NULLIF(?, '') WHERE name = ?`,
      [outcome, name],
    );
  }

  async postpone(sql: Sql, name: string, { error, ms }: { error: string; ms: number }): Promise<void> {
    await sql.execute(
      `UPDATE kluster_alarm_targets
          SET failures = failures + 1, error = ?, next_at = UTC_TIMESTAMP(3) + INTERVAL ? MICROSECOND
        WHERE name = ?`,
      [error, Math.round(ms * 1000), name],
    );
  }

  #read(sql: Sql, condition: string): Promise<readonly AlarmTargetState[]> {
    return sql.rows(
      `SELECT name, level, sealed_address, failures, error,
              (SELECT COUNT(*) FROM kluster_alarm_messages AS message WHERE message.target = place.name) AS waiting
         FROM kluster_alarm_targets AS place WHERE ${condition} ORDER BY name`,
      [],
      (row) => ({
        name: textOf(row, 'name'),
        level: oneOf(row, 'level', alarmLevels),
        address: this.#opened(textOf(row, 'sealed_address')),
        failures: numberOf(row, 'failures'),
        error: textOrNull(row, 'error'),
        waiting: numberOf(row, 'waiting'),
      }),
    );
  }

  #opened(sealed: string): AlarmAddress {
    try {
      return Value.Parse(alarmAddress, JSON.parse(unseal(this.#key, 'alarm-address', sealed)));
    } catch (error) {
      const why = 'the address of an alarm target cannot be decrypted with secrets/key of this manager';
      throw new KlusterError('metadata', why, { cause: error });
    }
  }
}
