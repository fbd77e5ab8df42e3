import Type from 'typebox';
import { copiesOf } from '../../../../agent/operations/copies.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { withDeadline } from '../../../../base/core/abort.ts';
import { instanceId as nodeId } from '../../../../base/core/ids.ts';
import { pause } from '../../../../base/core/timing.ts';
import type { DataCopies } from '../../../../base/engines/engine.ts';
import { activityOf, ClonePace } from '../../../../base/engines/mysql/clone-pace.ts';
import type { StoreUpdate } from './image-order.ts';
import { storeInProcess, type StoreTask } from './image-process.ts';
import { requireRoom } from './require-room.ts';
import { prepareCopy, StoreOrder } from './store-copy.ts';
import { smallestYieldingBytes } from './yield-to-servers.ts';
import { withBackupPlace } from './backup-place.ts';
import { ImageStore } from '../../vault/image/image-store.ts';

/** In MB; the server keeps writing while its copy is stored. */
const spareMb = 512;

/**
 * Copies the data of a storage node locally, stores the copy as an image in a backup storage, and deletes
 * images that are too old.
 */
export const storeImageOperation = defineOperation({
  name: 'store-image',
  request: Type.Object({
    instanceId: Type.String(),
    ...StoreOrder.properties,
    /** ISO 8601. If the newest image of the place is younger, it is the result, and nothing is copied. */
    unlessSince: Type.Optional(Type.String()),
  }),
  subject: (request) => request.instanceId,
  async run({ key, signal, instances, secret, report, cleanedUp }, { instanceId, unlessSince, ...order }) {
    if (unlessSince !== undefined) {
      const images = await withBackupPlace(order.place, secret, (opened) =>
        new ImageStore(opened).images(signal),
      );
      const newest = images.at(-1);
      if (newest !== undefined && newest.takenAt > unlessSince)
        return { ...newest, newBytes: 0, kept: images.map(({ id }) => id) };
    }
    await cleanedUp();
    const copies = copiesOf(instances, instanceId);
    const { datadir: directory } = instances.find(nodeId(instanceId)).engine;
    const watch = {
      canWait: order.canWait === true,
      // A full disk would stop the server.
      begins: (bytes: number) => requireRoom({ directory, bytes, spareMb, error: 'no_room_for_copy' }),
      report: (done: number, total: number) => report({ doing: 'copying', done, total }),
    };
    const prepare = async (): Promise<StoreTask> => {
      const copy = await copies.take(key, watch, signal);
      const prepared = await prepareCopy(copy.directory);
      return {
        order: { ...order, ...prepared, secret, ...(copy.unchanged && { unchanged: copy.unchanged }) },
        async companion(tell, ended) {
          if (watch.canWait) void paceStoring({ copies, bytes: prepared.bytes, tell }, ended);
          // Also if storing has failed, so that a repeated operation finds the copy.
          tell({ type: 'tested', copy: await copy.test() });
        },
      };
    };
    return storeInProcess(prepare, (done, total) => report({ doing: 'storing', done, total }), signal);
  },
  // The copy is as large as the data, and deleting it takes a while. A failed operation keeps it for its next run.
  async cleanUp(instances, { instanceId }) {
    const isThere = instances.list().some((instance) => instance.instanceId === instanceId);
    if (isThere) await copiesOf(instances, instanceId).remove();
  },
});

const lookMs = 1000;
const answerMs = 10_000;

interface PacedStoring {
  readonly copies: Pick<DataCopies, 'ask'>;
  /** Size of the copy. */
  readonly bytes: number;
  readonly tell: (update: StoreUpdate) => void;
}

/**
 * Limits the storing of a copy like the copying, while applications write to its server. With a low priority alone, they
 * lost about a tenth of their writes on two cores. Never fails.
 */
export async function paceStoring({ copies, bytes, tell }: PacedStoring, ended: AbortSignal): Promise<void> {
  if (bytes < smallestYieldingBytes) return;
  const pace = new ClonePace(bytes);
  while (!ended.aborted) {
    // An overloaded server may not answer in time. Then the former limit stays.
    const activity = await withDeadline(answerMs, ended, (signal) => copies.ask(activityOf, signal)).catch(
      () => null,
    );
    if (activity !== null) {
      const limit = pace.limit(activity);
      tell({ type: 'limit', mibPerSecond: limit === Infinity ? null : limit });
    }
    await pause(lookMs, ended);
  }
}
