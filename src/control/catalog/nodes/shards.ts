import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, shardId, type ClusterId, type ShardId } from '../../../base/core/ids.ts';
import type { DegradeSetting, Shard } from '../../../base/core/model.ts';
import { oneOf } from '../database/columns.ts';
import {
  firstRow,
  givenIds,
  numberOf,
  textOf,
  type Sql,
  type SqlChange,
  type SqlRow,
} from '../database/sql.ts';

export interface NewShard {
  readonly clusterId: ClusterId;
  /** `shard_<n>`. */
  readonly name: string;
  readonly fullsyncLevel: number;
}

const switches = ['ON', 'OFF'] as const;

const parseShard = (row: SqlRow): Shard => ({
  id: shardId(numberOf(row, 'id')),
  clusterId: clusterId(numberOf(row, 'db_cluster_id')),
  name: textOf(row, 'name'),
  fullsyncLevel: numberOf(row, 'sync_num'),
  acknowledgements: numberOf(row, 'acknowledgements'),
  degrade: parseDegradeSetting(row),
});

const parseDegradeSetting = (row: SqlRow): DegradeSetting => ({
  enabled: oneOf(row, 'degrade_conf_state', switches) === 'ON',
  afterSeconds: numberOf(row, 'degrade_conf_time'),
});

const selectShards = `
  SELECT shards.id, db_cluster_id, name, sync_num, degrade_conf_state, degrade_conf_time,
         LEAST(sync_num, COALESCE(degraded.acknowledgements, sync_num)) AS acknowledgements
    FROM shards LEFT JOIN kluster_degraded_shards AS degraded ON degraded.shard_id = shards.id`;

/** The shards of clusters. */
export class Shards {
  /** Can be repeated: the same cluster and name give the same id. */
  async insert(sql: Sql, shard: NewShard): Promise<ShardId> {
    const { insertId } = await sql.execute(
      `INSERT INTO shards (db_cluster_id, name, sync_num, num_nodes) VALUES (?, ?, ?, 0)
       ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)`,
      [shard.clusterId, shard.name, shard.fullsyncLevel],
    );
    // The earliest time of all shards counts, so the default of the column would move the daily backups.
    await sql.execute(
      `UPDATE shards JOIN (SELECT MIN(coldbackup_period) AS period FROM shards WHERE db_cluster_id = ? AND id <> ?) AS others
          SET coldbackup_period = COALESCE(others.period, coldbackup_period) WHERE id = ?`,
      [shard.clusterId, insertId, insertId],
    );
    return shardId(insertId);
  }

  find(sql: Sql, id: ShardId): Promise<Shard | undefined> {
    return firstRow(sql, `${selectShards} WHERE shards.id = ?`, [id], parseShard);
  }

  /** Shards of one cluster or of all. */
  list(sql: Sql, cluster?: ClusterId): Promise<readonly Shard[]> {
    return sql.rows(
      `${selectShards} WHERE ? IS NULL OR db_cluster_id = ? ORDER BY shards.id`,
      [cluster ?? null, cluster ?? null],
      parseShard,
    );
  }

  listByIds(sql: Sql, ids: readonly ShardId[]): Promise<readonly Shard[]> {
    return sql.rows(`${selectShards} WHERE shards.id IN ${givenIds}`, [JSON.stringify(ids)], parseShard);
  }

  /**
   * The highest number in the names `shard_<n>` of a cluster, including deleted shards that a backup has; 0 if
   * there are none. New shards get the next numbers, because the backups of a shard are stored under its name.
   */
  async highestNumber(sql: Sql, cluster: ClusterId): Promise<number> {
    const shards = await this.list(sql, cluster);
    const backedUp = await sql.rows(
      `SELECT image.name FROM kluster_backups AS backup,
              JSON_TABLE(backup.images, '$[*]' COLUMNS (name VARCHAR(128) PATH '$.name')) AS image
        WHERE backup.cluster_id = ?`,
      [cluster],
      (row) => textOf(row, 'name'),
    );
    const names = [...shards.map(({ name }) => name), ...backedUp];
    return Math.max(0, ...names.map((name) => Number(/^shard_(\d+)$/.exec(name)?.[1] ?? 0)));
  }

  async setDegradeSetting(sql: Sql, id: ShardId, setting: DegradeSetting): Promise<void> {
    const { enabled, afterSeconds } = setting;
    const change = await sql.execute(
      'UPDATE shards SET degrade_conf_state = ?, degrade_conf_time = ? WHERE id = ?',
      [enabled ? 'ON' : 'OFF', afterSeconds, id],
    );
    requireFound(change, id);
  }

  /**
   * Records how many acknowledgements commits have had for certain. The shard counts as degraded while this
   * is less than its fullsync level.
   */
  async setAcknowledgements(sql: Sql, { id, fullsyncLevel }: Shard, acknowledgements: number): Promise<void> {
    const degraded = acknowledgements < fullsyncLevel;
    requireFound(
      await sql.execute('UPDATE shards SET degrade_run_state = ? WHERE id = ?', [
        degraded ? 'ON' : 'OFF',
        id,
      ]),
      id,
    );
    if (degraded) {
      await sql.execute(
        `INSERT INTO kluster_degraded_shards (shard_id, acknowledgements) VALUES (?, ?) AS new
         ON DUPLICATE KEY UPDATE acknowledgements = new.acknowledgements`,
        [id, acknowledgements],
      );
    } else {
      await sql.execute('DELETE FROM kluster_degraded_shards WHERE shard_id = ?', [id]);
    }
  }

  /** Sets whether the shard has only mirrored tables, because it is being added or removed. */
  async setMirrorsOnly(sql: Sql, id: ShardId, mirrorsOnly: boolean): Promise<void> {
    await sql.execute(
      mirrorsOnly
        ? 'INSERT IGNORE INTO kluster_mirrors_only (shard_id) VALUES (?)'
        : 'DELETE FROM kluster_mirrors_only WHERE shard_id = ?',
      [id],
    );
  }

  /** Shards of a cluster that can have any table. */
  async listFull(sql: Sql, cluster: ClusterId): Promise<readonly Shard[]> {
    const partial = new Set(
      await sql.rows('SELECT shard_id FROM kluster_mirrors_only', [], (row) => numberOf(row, 'shard_id')),
    );
    return (await this.list(sql, cluster)).filter(({ id }) => !partial.has(id));
  }

  /** Shards of a cluster to which tables are being moved, or were at the time `at`. */
  async listReceiving(sql: Sql, cluster: ClusterId, at: Date | null = null): Promise<readonly Shard[]> {
    const targets = await sql.rows(
      'SELECT dest_shard FROM table_move_jobs WHERE when_ended IS NULL OR ? BETWEEN when_started AND when_ended',
      [at],
      (row) => numberOf(row, 'dest_shard'),
    );
    return (await this.list(sql, cluster)).filter(({ id }) => targets.includes(id));
  }

  /** Its nodes must be removed before. Has no effect if there is no such shard. */
  async remove(sql: Sql, id: ShardId): Promise<void> {
    await sql.execute('DELETE FROM shards WHERE id = ?', [id]);
  }
}

function requireFound({ affectedRows }: SqlChange, id: ShardId): void {
  if (affectedRows === 0) throw new KlusterError('metadata', `shard ${String(id)} is not in the catalog`);
}
