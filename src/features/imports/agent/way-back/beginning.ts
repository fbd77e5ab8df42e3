import { isDeepStrictEqual } from 'node:util';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { SourceChanged } from '../../../../base/engines/faults.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { SourceShards } from '../../../../base/changes/postgres/source-shards.ts';
import type { Layouts, WayBackPosition } from '../../core/way-back.ts';
import { readClusterTables, type Part } from '../../engines/postgres/way-back/cluster-tables.ts';
import { readOldTables, type OldTable } from '../../engines/postgres/way-back/old-tables.ts';
import type { Sides, Stored } from '../../engines/postgres/way-back/state.ts';

/** With what the way back continues. It holds until a table or a shard changes. */
export interface Beginning {
  /** Those that are followed, and others whose rows may have to make way for a row to which they refer. */
  readonly tables: readonly OldTable[];
  readonly sequences: Stored['scope']['sequences'];
  readonly parts: readonly Part[];
  readonly layouts: Layouts;
  /** Of all present shards. */
  readonly positions: WayBackPosition['read'];
  /** OIDs of the tables whose changes are not all in the logs behind these positions. */
  readonly stale: readonly number[];
  /** Whether the logs of all shards are read from where they were left. */
  readonly trustsMoves: boolean;
  /**
   * @param mayDiffer whether the logs suggest it. Otherwise only DDL of the compute nodes makes it look
   * @throws SourceChanged
   */
  requireSameTables(mayDiffer: boolean): Promise<void>;
}

const misfitsShown = 10;

const ddlPosition = (cluster: SqlSession) =>
  cluster.query('SELECT applied, newest FROM kluster.ddl_position()');

/** @returns also the shards of which changes are missing: new and deleted ones, and those that have purged their logs */
async function positionsOf(cluster: SqlSession, stored: WayBackPosition['read'], signal: AbortSignal) {
  const shards = new SourceShards(cluster);
  const positions: WayBackPosition['read'] = {};
  const unread = new Set(Object.keys(stored).map(Number));
  for (const shard of await shards.ids()) {
    const position = stored[shard];
    if (position !== undefined && GtidSet.parse(position).contains(await shards.purged(shard))) {
      positions[shard] = position;
      unread.delete(shard);
    } else {
      Object.assign(positions, (await shards.beginning([shard], signal)).applied);
      unread.add(shard);
    }
  }
  return { positions, unread };
}

/** @throws KlusterError import_way_back_stopped; SourceChanged */
export async function readBeginning(
  { source, cluster }: Sides,
  stored: Stored,
  signal: AbortSignal,
): Promise<Beginning> {
  // First, so that a table that is not on a new shard below was not there at its position either.
  const { positions, unread } = await positionsOf(cluster, stored.position.read, signal);
  let definedAt = await ddlPosition(cluster);
  const all = await readOldTables(source);
  const found = await readClusterTables(cluster, all, stored.scope);
  const { parts, layouts, misfits } = found;
  if (misfits.length > 0)
    throw new KlusterError(
      'import_way_back_stopped',
      `${misfits.slice(0, misfitsShown).join('; ')}. Give both sides the same tables and columns`,
    );
  const isStale = (oid: number): boolean => {
    const [before, now] = [stored.layouts[oid], layouts[oid]];
    if (before === undefined || now === undefined || before.digest !== now.digest) return true;
    return (
      stored.position.stale.includes(oid) || [...before.shards, ...now.shards].some((one) => unread.has(one))
    );
  };
  const referring = new Set(all.flatMap(({ references }) => references.map(({ child }) => child)));
  return {
    tables: all.filter(({ oid, isOwned }) => oid in layouts || (isOwned && referring.has(oid))),
    sequences: stored.scope.sequences,
    parts,
    layouts,
    positions,
    stale: Object.keys(layouts).map(Number).filter(isStale),
    trustsMoves: unread.size === 0,
    async requireSameTables(mayDiffer) {
      const now = await ddlPosition(cluster);
      if (!mayDiffer && isDeepStrictEqual(now, definedAt)) return;
      if (!isDeepStrictEqual(await readClusterTables(cluster, all, stored.scope), found))
        throw new SourceChanged('a table has been moved or changed');
      definedAt = now;
    },
  };
}
