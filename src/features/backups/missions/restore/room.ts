import type { PathSpace } from '../../../../base/core/agent-protocol.ts';
import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../../base/core/ids.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { diskOf, isSameDisk } from '../../../../base/core/placement/disks.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { restoreViolation } from './choose-backup.ts';
import type { Placement } from './placement.ts';

/**
 * A restore must not fill a disk on which other clusters write. Each node gets the image of its shard.
 * @throws KlusterError invalid_parameters
 */
export async function requireRoomForImages(
  context: Context,
  target: number,
  { shards }: Placement,
): Promise<void> {
  const { services, signal } = context;
  const machines = new Map<string, readonly PathSpace[]>();
  const needs: { readonly hostaddr: string; readonly disk: PathSpace; neededMb: number }[] = [];
  for (const { id, image } of shards) {
    for (const node of (await readShard(services, shardId(id), signal)).nodes) {
      const { hostaddr } = node;
      const agent = services.agents.of(node);
      const { datadir } = await agent.instance(node.instanceId, { signal });
      // Once for each machine, because only the sizes of one moment can be compared.
      const paths = machines.get(hostaddr) ?? (await agent.stats({ signal })).paths;
      machines.set(hostaddr, paths);
      const disk = diskOf(paths, datadir);
      if (disk === undefined) {
        await context.note(`the disk of ${colonAddress(node)} is unknown, so it may lack room for the data`);
        continue;
      }
      const neededMb = Math.ceil(image.bytes / 2 ** 20);
      const known = needs.find((need) => need.hostaddr === hostaddr && isSameDisk(need.disk, disk));
      if (known === undefined) needs.push({ hostaddr, disk, neededMb });
      else known.neededMb += neededMb;
    }
  }
  for (const { hostaddr, disk, neededMb } of needs) {
    if (neededMb <= disk.availableMb) continue;
    const rule = `must have room for the data: ${disk.path} on ${hostaddr} has ${String(disk.availableMb)} MiB free, and needs ${String(neededMb)}`;
    throw violationsError([restoreViolation('dst_cluster_id', target, rule)]);
  }
}
