import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../../base/core/ids.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { diskOf } from '../../../../control/missions/nodes/disk-use.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { restoreViolation } from './choose-backup.ts';
import type { Placement } from './placement.ts';

/**
 * A restore must not fill a disk on which other clusters write. Each node gets the image of its shard.
 * @throws KlusterError invalid_parameters
 */
export async function requireRoomForImages(
  { services, signal }: Context,
  target: number,
  { shards }: Placement,
): Promise<void> {
  const needed = new Map<string, { readonly neededMb: number; readonly availableMb: number }>();
  for (const { id, image } of shards) {
    for (const node of (await readShard(services, shardId(id), signal)).nodes) {
      const agent = services.agents.of(node);
      const { datadir } = await agent.instance(node.instanceId, { signal });
      const disk = diskOf((await agent.stats({ signal })).paths, datadir);
      if (disk === undefined) continue;
      const place = `${disk.path} on ${node.hostaddr}`;
      const neededMb = (needed.get(place)?.neededMb ?? 0) + Math.ceil(image.bytes / 2 ** 20);
      needed.set(place, { neededMb, availableMb: disk.availableMb });
    }
  }
  for (const [place, { neededMb, availableMb }] of needed) {
    if (neededMb <= availableMb) continue;
    const rule = `must have room for the data: ${place} has ${String(availableMb)} MiB free, and needs ${String(neededMb)}`;
    throw violationsError([restoreViolation('dst_cluster_id', target, rule)]);
  }
}
