import { runOnce, runOperation } from '../../../../base/client/agent-operation.ts';
import type { OldDataOrder } from '../../../../control/missions/rebuild-node/old-data-place.ts';
import { oldDataFolder, oldDataImage, oldDataName } from '../../core/old-data.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, instanceId } from '../../../../base/core/ids.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import type { Step, StepContext } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { requireSameStorage } from '../backup-storage/same-storage.ts';
import { requirePlace, sealedPlace } from '../backup/place.ts';
import { requireImages } from '../backup/require-images.ts';
import { storeRetry } from '../backup/store-steps.ts';
import type { RebuildingNode } from '../../../../control/missions/rebuild-node/prepared.ts';
import { stalledMs } from '../../../../base/core/progress.ts';

type Context = StepContext<Services>;

/** Stops the node and stores its data. If this fails, the job ends and the node is started again. */
export function backupOldData(order: OldDataOrder): Step<Services> {
  const { node, backup } = order;
  return {
    kind: 'step',
    key: 'backup_old_data',
    title: `store the old data of ${colonAddress(node)} in ${backup.storage}`,
    weight: 8,
    deadlineMs: stalledMs,
    retry: storeRetry,
    async run(context) {
      const { services, signal } = context;
      // Before the node is stopped for nothing.
      await requireSameStorage(context, await requirePlace(services, backup.storage, signal), [node]);
      const old = oldDataOf(context, order);
      const host = services.agents.of(node);
      const folder = oldDataFolder(services.installationSecret, old);
      const place = await sealedPlace(context, host, {
        storage: backup.storage,
        folder,
        keyOf: backup.isEncrypted ? clusterId(order.clusterId) : null,
      });
      const request = { instanceId: node.instanceId, place };
      const operation = { key: keyOf(context, node), kind: 'store-old-data', request };
      await runOperation(host, { ...operation, onProgress: context.work }, signal);
      // The job deletes the node's data next.
      await requireImages(context, backup.storage, [
        { folder, image: oldDataImage, name: colonAddress(node) },
      ]);
      const name = oldDataName(old);
      await context.note(`the old data of ${colonAddress(node)} are in ${backup.storage} as ${name}`);
      return { storage: backup.storage, name };
    },
    async undo(context) {
      const { services, signal } = context;
      const agent = services.agents.of(node);
      await agent.removeOperation(keyOf(context, node), { signal });
      if (await order.isDeleted(context)) return;
      await removeCopy(context, order);
      if (node.formerStatus !== 'manual_stop') await startAgain(context, node);
    },
  };
}

const keyOf = ({ jobId }: Context, { nodeId }: RebuildingNode): string =>
  `old-data-${String(jobId)}-${String(nodeId)}`;

const oldDataOf = ({ jobId }: Context, { node, backup }: OldDataOrder) => ({
  ...backup,
  job: jobId,
  node: node.nodeId,
});

/** The storage may be the reason why the job failed. */
async function removeCopy(context: Context, order: OldDataOrder): Promise<void> {
  const { services, signal } = context;
  const { storage } = order.backup;
  const old = oldDataOf(context, order);
  try {
    const { address } = await requirePlace(services, storage, signal);
    const host = services.agents.of(order.node);
    const request = {
      sealedAddress: host.seal('vault-address', JSON.stringify(address)),
      folders: [oldDataFolder(services.installationSecret, old)],
    };
    const removal = { name: 'remove-old-data', kind: 'remove-backups', request };
    await runOnce(host, removal, signal);
  } catch (error) {
    const isStorage =
      error instanceof KlusterError &&
      ['vault_unreachable', 'vault_refused', 'no_backup_storage'].includes(error.kind);
    if (!isStorage) throw error;
    await context.note(
      `parts of ${oldDataName(old)} may still be in ${storage}, and can be deleted: ${errorText(error)}`,
    );
  }
}

/** Many nodes are rebuilt because their server cannot start. */
async function startAgain(context: Context, node: RebuildingNode): Promise<void> {
  const { services, signal } = context;
  try {
    await services.agents.of(node).start(instanceId(node.instanceId), { signal });
  } catch (error) {
    if (!(error instanceof KlusterError) || error.kind !== 'instance_start_failed') throw error;
    await context.note(`${colonAddress(node)} does not start: ${errorText(error)}`);
  }
}
