import { numberOf, textOf, type Sql } from '../database/sql.ts';
import { colonAddress, underscoreAddress, type HostPort } from '../../../base/core/model.ts';
import type { Side } from '../../../base/core/pairs/side.ts';

// Consoles read pairs from cluster_rcr_infos and cluster_rcr_meta_sync. Kluster only writes these tables.

/** @returns the id of the new row */
export async function addPublicPair(sql: Sql): Promise<number> {
  const { insertId } = await sql.execute("INSERT INTO cluster_rcr_infos (status) VALUES ('creating')");
  await sql.execute("INSERT INTO cluster_rcr_meta_sync (rcr_infos_id, sync_gtid) VALUES (?, '')", [insertId]);
  return insertId;
}

export async function endPublicPair(sql: Sql, id: number): Promise<void> {
  await sql.execute("UPDATE cluster_rcr_infos SET status = 'deleted', update_ts = NOW() WHERE id = ?", [id]);
  await sql.execute(
    "UPDATE cluster_rcr_meta_sync SET meta_sync_state = 'deleted', update_ts = NOW() WHERE rcr_infos_id = ?",
    [id],
  );
}

function statusOf({ state, isStopped }: Side): string {
  if (state === 'creating' || state === 'returning') return 'creating';
  if (state === 'switching' || state === 'promoting') return 'manual_rcrsw';
  return isStopped ? 'manual_stop' : 'running';
}

/** Consoles raise an alarm for `disconnect`. */
function syncStateOf({ state, following, watchErrors }: Side): string {
  if (state === 'creating' || state === 'returning') return following === null ? 'creating' : 'dump';
  const isApart = state === 'alone' || state === 'deposed';
  const hasProblem = (following?.problem ?? null) !== null || Object.keys(watchErrors).length > 0;
  return isApart || hasProblem ? 'disconnect' : 'sync';
}

/** One cluster of a pair, as the public tables name it. */
interface PublicSide {
  readonly cluster: number;
  readonly metaDb: string;
  readonly primaries: ReadonlyMap<number, HostPort | null>;
}

async function ownSide(sql: Sql, { cluster }: Side): Promise<PublicSide> {
  const address = (row: Parameters<typeof textOf>[0]): HostPort => ({
    hostaddr: textOf(row, 'hostaddr'),
    port: numberOf(row, 'port'),
  });
  const servers = await sql.rows('SELECT hostaddr, port FROM meta_db_nodes ORDER BY id', [], address);
  const primaries = await sql.rows(
    "SELECT shard_id, hostaddr, port FROM shard_nodes WHERE db_cluster_id = ? AND member_state = 'source'",
    [cluster],
    (row) => [numberOf(row, 'shard_id'), address(row)] as const,
  );
  return { cluster, metaDb: servers.map(colonAddress).join(','), primaries: new Map(primaries) };
}

export async function publishPair(sql: Sql, side: Side): Promise<void> {
  const { peer, following } = side;
  const own = await ownSide(sql, side);
  const other = { ...peer, primaries: new Map(peer.shards.map(({ id, primary }) => [id, primary])) };
  const leads = side.role === 'primary' && side.state !== 'deposed' && side.state !== 'returning';
  const [primary, standby] = leads ? [own, other] : [other, own];
  const shardMaps = side.shards.map((pair) => {
    const [source, copy] = leads ? [pair.own, pair.peer] : [pair.peer, pair.own];
    const at = primary.primaries.get(source) ?? null;
    const host = at === null ? '' : underscoreAddress(at);
    return {
      master_shard_id: String(source),
      slave_shard_id: String(copy),
      master_master_host: host,
      master_sync_host: host,
    };
  });
  await sql.execute(
    `UPDATE cluster_rcr_infos SET master_rcr_meta = ?, master_cluster_id = ?, slave_rcr_meta = ?, slave_cluster_id = ?,
            shard_maps = ?, status = ?, replica_delay = COALESCE(?, replica_delay), conf_delay_sync = ?, sync_host_delay = ?,
            update_ts = NOW()
      WHERE id = ?`,
    [
      primary.metaDb,
      primary.cluster,
      standby.metaDb,
      standby.cluster,
      JSON.stringify(shardMaps),
      statusOf(side),
      following === null || following.lagMs === null ? null : Math.floor(following.lagMs / 1000),
      side.delaySeconds,
      side.lagLimitSeconds,
      side.rcrId,
    ],
  );
  await sql.execute(
    'UPDATE cluster_rcr_meta_sync SET dump_host = ?, meta_sync_state = ?, sync_gtid = ?, update_ts = NOW() WHERE rcr_infos_id = ?',
    [primary.metaDb.split(',')[0] ?? '', syncStateOf(side), following?.metadataGtids ?? '', side.rcrId],
  );
}
