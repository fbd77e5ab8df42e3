import Type, { type Static, type TSchema } from 'typebox';
import { Compile } from 'typebox/compile';
import Value from 'typebox/value';
import { dateOf, oneOf } from '../database/columns.ts';
import {
  firstRow,
  numberOf,
  textOf,
  textOrNull,
  type Sql,
  type SqlRow,
  type SqlValue,
} from '../database/sql.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, shardId, type ClusterId } from '../../../base/core/ids.ts';
import { seal, unseal } from '../../../base/core/trust/seal.ts';
import { newChannelKey } from '../../../base/core/pairs/channel-key.ts';
import { ChannelKey } from '../../../base/core/pairs/peer.ts';
import {
  defineSideNote,
  sideRoles,
  sideStates,
  SideView,
  takesWrites,
  type ChangeableSide,
  type Side,
  type SideNote,
  type SideRole,
  type SideState,
} from '../../../base/core/pairs/side.ts';
import { clusterText } from '../../../base/core/pairs/suitability.ts';
import { addPublicPair, endPublicPair, publishPair } from './public-pairs.ts';

const SideKeys = Type.Object({
  /** The same on both sides. It opens the calls of the pair, and the password of its account on the shards follows from it. */
  secret: Type.String(),
  /** For connections to the managers of the peer. */
  channel: ChannelKey,
  /** While the secret is replaced: the next or the former one, which opens the calls too. */
  otherSecret: Type.Optional(Type.String()),
  /** True on one side, whatever its role is. */
  choosesSecrets: Type.Boolean(),
});
export type SideKeys = Static<typeof SideKeys>;

export const keysWantedNote = defineSideNote('keys-wanted', Type.Boolean());

export type SideChange = Partial<ChangeableSide>;

/** A change is made only while the side is like this. */
export interface SideCondition {
  readonly pair?: string;
  readonly role?: SideRole;
  readonly term?: number;
  readonly states?: readonly SideState[];
}

export type NewSide = Omit<
  Side,
  'rcrId' | 'watchErrors' | 'createdAt' | 'peerSeenAt' | 'isStopped' | 'following'
> & {
  readonly keys: SideKeys;
};

const columns: Readonly<Record<keyof ChangeableSide, string>> = {
  role: 'role',
  term: 'term',
  state: 'state',
  isStopped: 'is_stopped',
  delaySeconds: 'delay_seconds',
  lagLimitSeconds: 'lag_limit_seconds',
  shards: 'shards',
  following: 'following_seen',
  peer: 'peer',
  peerSeenAt: 'peer_seen_at',
};

const selectSides = `SELECT cluster_id, pair, rcr_id, is_local, watch_errors, created_at, sealed_keys,
  ${Object.values(columns).join(', ')} FROM kluster_sides`;

const stored = (value: ChangeableSide[keyof ChangeableSide]): SqlValue =>
  value === null || value instanceof Date || typeof value !== 'object' ? value : JSON.stringify(value);

const json = <Schema extends TSchema>(row: SqlRow, column: string, schema: Schema): Static<Schema> =>
  Value.Parse(schema, JSON.parse(textOrNull(row, column) ?? 'null'));

const viewForm = Compile(SideView);
const WatchErrors = Type.Record(Type.String(), Type.String());

const parseSide = (row: SqlRow): Side => ({
  cluster: clusterId(numberOf(row, 'cluster_id')),
  pair: textOf(row, 'pair'),
  rcrId: numberOf(row, 'rcr_id'),
  role: oneOf(row, 'role', sideRoles),
  term: numberOf(row, 'term'),
  state: oneOf(row, 'state', sideStates),
  isStopped: numberOf(row, 'is_stopped') === 1,
  delaySeconds: numberOf(row, 'delay_seconds'),
  shards: json(row, 'shards', SideView.properties.shardPairs).map((pair) => ({
    ...pair,
    own: shardId(pair.own),
  })),
  lagLimitSeconds: numberOf(row, 'lag_limit_seconds'),
  following: json(row, 'following_seen', SideView.properties.following),
  isLocal: numberOf(row, 'is_local') === 1,
  peer: viewForm.Parse(JSON.parse(textOf(row, 'peer'))),
  peerSeenAt: dateOf(row, 'peer_seen_at'),
  watchErrors: json(row, 'watch_errors', WatchErrors),
  createdAt: dateOf(row, 'created_at'),
});

const fits = (side: Side, { pair, role, term, states }: SideCondition): boolean =>
  (pair ?? side.pair) === side.pair &&
  (role ?? side.role) === side.role &&
  (term ?? side.term) === side.term &&
  (states ?? sideStates).includes(side.state);

export const noPair = (cluster: number): KlusterError =>
  new KlusterError('pair_not_found', `cluster ${String(cluster)} is in no pair`);

/** In characters. A text column has 64 KiB. */
const longestError = 2000;

/** The clusters of this installation that are in a pair (kluster_sides, kluster_side_notes). */
export class Sides {
  readonly #key: string;

  constructor(key: string) {
    this.#key = key;
  }

  /** A new key with which others can connect to the managers of this installation. */
  newChannelKey(): ChannelKey {
    return newChannelKey(this.#key);
  }

  async add(sql: Sql, { keys, ...side }: NewSide): Promise<void> {
    // Waits for a compaction of the DDL log.
    await sql.rows('SELECT 1 FROM db_clusters WHERE id = ? FOR SHARE', [side.cluster], () => true);
    const twin = await firstRow(sql, 'SELECT rcr_id FROM kluster_sides WHERE pair = ?', [side.pair], (row) =>
      numberOf(row, 'rcr_id'),
    );
    await sql.execute(
      `INSERT INTO kluster_sides
         (cluster_id, pair, rcr_id, role, term, state, delay_seconds, lag_limit_seconds, shards, is_local, peer, sealed_keys)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      [
        side.cluster,
        side.pair,
        twin ?? (await addPublicPair(sql)),
        side.role,
        side.term,
        side.state,
        side.delaySeconds,
        side.lagLimitSeconds,
        stored(side.shards),
        side.isLocal,
        stored(side.peer),
        seal(this.#key, 'pair-keys', JSON.stringify(keys)),
      ],
    );
    await this.#publish(sql, side.cluster);
  }

  find(sql: Sql, cluster: number): Promise<Side | undefined> {
    return firstRow(sql, `${selectSides} WHERE cluster_id = ?`, [cluster], parseSide);
  }

  findWithKeys(
    sql: Sql,
    cluster: number,
  ): Promise<{ readonly side: Side; readonly keys: SideKeys } | undefined> {
    return firstRow(sql, `${selectSides} WHERE cluster_id = ?`, [cluster], (row) => ({
      side: parseSide(row),
      keys: this.#keysIn(row),
    }));
  }

  /** Like `find`. Nobody else changes the side until the transaction ends. */
  lock(sql: Sql, cluster: number): Promise<Side | undefined> {
    return firstRow(sql, `${selectSides} WHERE cluster_id = ? FOR UPDATE`, [cluster], parseSide);
  }

  list(sql: Sql): Promise<readonly Side[]> {
    return sql.rows(`${selectSides} ORDER BY cluster_id`, [], parseSide);
  }

  /** @returns false if the side is missing or does not meet the condition; then nothing is changed */
  async change(
    sql: Sql,
    cluster: ClusterId,
    change: SideChange,
    condition: SideCondition = {},
  ): Promise<boolean> {
    const before = await this.lock(sql, cluster);
    if (before === undefined || !fits(before, condition)) return false;
    const values = new Map(Object.entries(change));
    const set = Object.entries(columns).flatMap(([member, column]) => {
      const value = values.get(member);
      return value === undefined ? [] : [{ column, value: stored(value) }];
    });
    if (set.length === 0) return true;
    await sql.execute(
      `UPDATE kluster_sides SET ${set.map(({ column }) => `${column} = ?`).join(', ')} WHERE cluster_id = ?`,
      [...set.map(({ value }) => value), cluster],
    );
    await this.#publish(sql, cluster);
    return true;
  }

  async remove(sql: Sql, cluster: ClusterId): Promise<void> {
    const side = await this.lock(sql, cluster);
    if (side === undefined) return;
    await sql.execute('DELETE FROM kluster_sides WHERE cluster_id = ?', [cluster]);
    if ((await this.#twin(sql, side)) === undefined) await endPublicPair(sql, side.rcrId);
  }

  /** The clusters that jobs and watches must not write to. */
  async unwritable(sql: Sql): Promise<ReadonlySet<number>> {
    return new Set((await this.list(sql)).filter((side) => !takesWrites(side)).map(({ cluster }) => cluster));
  }

  /** @throws KlusterError cluster_in_pair, unless the pair is ending: a cluster that is lost may never finish this */
  async requireNone(sql: Sql, cluster: number): Promise<void> {
    const side = await this.find(sql, cluster);
    if (side === undefined || side.state === 'deleting') return;
    throw new KlusterError(
      'cluster_in_pair',
      `cluster ${String(cluster)} is the ${side.role} cluster in a pair with ${clusterText(side.peer)}`,
    );
  }

  /** The watch replaces the secret and the keys on both sides, as soon as the peer answers. */
  async askForNewKeys(sql: Sql, cluster: ClusterId): Promise<void> {
    await this.setNote(sql, cluster, keysWantedNote, true);
  }

  /** An invitation opens all rows of its cluster, and may have been made with stolen secrets. */
  async endInvitations(sql: Sql): Promise<void> {
    await sql.execute('DELETE FROM kluster_pair_invitations');
  }

  async setKeys(sql: Sql, cluster: ClusterId, keys: SideKeys): Promise<void> {
    await sql.execute('UPDATE kluster_sides SET sealed_keys = ? WHERE cluster_id = ?', [
      seal(this.#key, 'pair-keys', JSON.stringify(keys)),
      cluster,
    ]);
  }

  /** @throws KlusterError pair_not_found */
  async keys(sql: Sql, cluster: ClusterId): Promise<SideKeys> {
    const keys = await firstRow(
      sql,
      'SELECT sealed_keys FROM kluster_sides WHERE cluster_id = ?',
      [cluster],
      (row) => this.#keysIn(row),
    );
    if (keys === undefined) throw noPair(cluster);
    return keys;
  }

  #keysIn(row: SqlRow): SideKeys {
    return Value.Parse(SideKeys, JSON.parse(unseal(this.#key, 'pair-keys', textOf(row, 'sealed_keys'))));
  }

  /** @param error null if the check has succeeded */
  async setWatchError(sql: Sql, cluster: ClusterId, subject: string, error: string | null): Promise<void> {
    await sql.execute(
      'UPDATE kluster_sides SET watch_errors = JSON_MERGE_PATCH(watch_errors, ?) WHERE cluster_id = ?',
      [JSON.stringify({ [subject]: error?.slice(0, longestError) ?? null }), cluster],
    );
    await this.#publish(sql, cluster);
  }

  note<Schema extends TSchema>(
    sql: Sql,
    cluster: ClusterId,
    { name, schema }: SideNote<Schema>,
  ): Promise<Static<Schema> | undefined> {
    return firstRow(
      sql,
      'SELECT note FROM kluster_side_notes WHERE cluster_id = ? AND name = ?',
      [cluster, name],
      (row) => json(row, 'note', schema),
    );
  }

  /**
   * @param value undefined removes the note
   * @throws KlusterError pair_not_found
   */
  async setNote<Schema extends TSchema>(
    sql: Sql,
    cluster: ClusterId,
    { name }: SideNote<Schema>,
    value: Static<Schema> | undefined,
  ): Promise<void> {
    if (value === undefined) {
      await sql.execute('DELETE FROM kluster_side_notes WHERE cluster_id = ? AND name = ?', [cluster, name]);
      return;
    }
    if ((await this.lock(sql, cluster)) === undefined) throw noPair(cluster);
    await sql.execute(
      `INSERT INTO kluster_side_notes (cluster_id, name, note) VALUES (?, ?, ?) AS given
       ON DUPLICATE KEY UPDATE note = given.note`,
      [cluster, name, JSON.stringify(value)],
    );
  }

  /** The other side, if it belongs to this installation. */
  async #twin(sql: Sql, { isLocal, peer, pair }: Side): Promise<Side | undefined> {
    const found = isLocal ? await this.find(sql, peer.cluster) : undefined;
    return found?.pair === pair ? found : undefined;
  }

  /** Two sides within one installation share a row. It shows the side with the newer term, or else the standby. */
  async #publish(sql: Sql, cluster: ClusterId): Promise<void> {
    const side = await this.find(sql, cluster);
    if (side === undefined) return;
    const twin = await this.#twin(sql, side);
    const isTwins =
      twin !== undefined && (twin.term === side.term ? twin.role === 'standby' : twin.term > side.term);
    await publishPair(sql, isTwins ? twin : side);
  }
}
