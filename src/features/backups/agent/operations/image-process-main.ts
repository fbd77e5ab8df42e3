/** The process that stores or fetches one image; `image-process.ts` starts it and sends the order. */
import { Parse } from 'typebox/value';
import { errorText, toKlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { Json } from '../../../../base/core/json.ts';
import { sharedAbort } from '../../../../base/core/shared-abort.ts';
import { pause } from '../../../../base/core/timing.ts';
import { fetchImage } from '../../vault/image/fetch-image.ts';
import { withBackupPlace } from './backup-place.ts';
import { restMs } from '../../../../base/changes/pipeline/pace.ts';
import { directoryDescriptor, ImageOrder, StoreUpdate, type ImageMessage } from './image-order.ts';
import { storeCopy, type CopyStoring, type TestedCopy } from './store-copy.ts';
import { yieldToServers } from './yield-to-servers.ts';

const reportMs = 250;

const send = (message: ImageMessage, sent = (): void => undefined): void => {
  process.send?.(message, undefined, undefined, sent);
};

let reportedAt = 0;

function report(done: number, total: number): void {
  if (performance.now() - reportedAt < reportMs) return;
  reportedAt = performance.now();
  send({ type: 'progress', done, total });
}

/** Must be called in the same turn in which the order arrives, or a message could be lost. */
function followUpdates(): Pick<CopyStoring, 'testing' | 'rest'> {
  let bytesPerSecond: number | null = null;
  const testing = new Promise<TestedCopy>((resolve) => {
    process.on('message', (sent) => {
      const update = Parse(StoreUpdate, sent);
      if (update.type === 'tested') resolve(update.copy);
      else bytesPerSecond = update.mibPerSecond === null ? null : update.mibPerSecond * 1024 * 1024;
    });
  });
  let restedAt = performance.now();
  const rest = async (pieceBytes: number): Promise<void> => {
    const pauseMs = restMs({ bytesPerSecond, pieceBytes, pieceMs: performance.now() - restedAt, lag: 0 });
    if (pauseMs > 0) await pause(pauseMs);
    restedAt = performance.now();
  };
  return { testing, rest };
}

async function execute(order: ImageOrder): Promise<Json> {
  const { signal } = sharedAbort();
  if (order.kind === 'store') {
    if (order.canWait === true) yieldToServers(process.pid, order.bytes);
    return storeCopy(order, { ...followUpdates(), report }, signal);
  }
  const { place, secret, image: id } = order;
  const directory = `/proc/self/fd/${String(directoryDescriptor)}`;
  await withBackupPlace(place, secret, (opened) => fetchImage(opened, { id, directory, report }, signal));
  return null;
}

async function outcome(sent: unknown): Promise<ImageMessage> {
  try {
    return { type: 'done', result: await execute(Parse(ImageOrder, sent)) };
  } catch (error) {
    return { type: 'failed', kind: toKlusterError(error).kind, message: errorText(error) };
  }
}

process.once('disconnect', () => process.exit());
process.once('message', (order) => {
  void outcome(order).then((message) => {
    send(message, () => process.exit());
  });
});
