/** The process that stores or fetches one image; `image-process.ts` starts it and sends the order. */
import { Parse } from 'typebox/value';
import { errorText, toKlusterError } from '../../core/errors/kluster-error.ts';
import type { Json } from '../../core/json.ts';
import { sharedAbort } from '../../core/shared-abort.ts';
import { lowerPriority } from '../../engines/low-priority.ts';
import { fetchImage } from '../../vault/image/fetch-image.ts';
import { withBackupPlace } from './backup-place.ts';
import { directoryDescriptor, ImageOrder, type ImageMessage } from './image-order.ts';
import { storeCopy } from './store-copy.ts';

const reportMs = 250;
/** A longer transfer gets a still lower priority. Short ones would only end later, without a gain for applications. */
const shortBytes = 128 * 1024 * 1024;
/** With 5, clients of a fully used machine kept only 0.86 of their writes (`npm run bench -- backup`). */
const furtherSteps = 8;
const isPatient = process.argv.includes('--patient');

const send = (message: ImageMessage, sent = (): void => undefined): void => {
  process.send?.(message, undefined, undefined, sent);
};

let reportedAt = 0;
let isLong = false;

function report(done: number, total: number): void {
  if (isPatient && !isLong && done > shortBytes) {
    isLong = true;
    lowerPriority(process.pid, furtherSteps);
  }
  if (performance.now() - reportedAt < reportMs) return;
  reportedAt = performance.now();
  send({ type: 'progress', done, total });
}

async function execute(order: ImageOrder): Promise<Json> {
  const { signal } = sharedAbort();
  if (order.kind === 'store') return storeCopy(order, report, signal);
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

if (isPatient) lowerPriority(process.pid);
process.once('disconnect', () => process.exit());
process.once('message', (order) => {
  void outcome(order).then((message) => {
    send(message, () => process.exit());
  });
});
