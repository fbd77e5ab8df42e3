import { fork } from 'node:child_process';
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { Parse } from 'typebox/value';
import { isErrorName, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { lowerPriority } from '../../../../base/system/low-priority.ts';
import type { Json } from '../../../../base/core/json.ts';
import { sharedAbort } from '../../../../base/core/shared-abort.ts';
import { whenAborted } from '../../../../base/core/timing.ts';
import { packageRoot } from '../../../../base/system/package-root.ts';
import { ImageMessage, type FetchOrder, type ImageOrder, type StoreUpdate } from './image-order.ts';
import type { CopyOrder } from './store-copy.ts';

const programName = 'image-process-main.js';
/** Beside this file; tests run the sources, which have only a TypeScript file there. */
const compiled = join(packageRoot(), 'dist', 'src', 'features', 'backups', 'agent', 'operations');
const program = join(
  existsSync(join(import.meta.dirname, programName)) ? import.meta.dirname : compiled,
  programName,
);

const environment = {
  // By default, four threads compress, read and wait for disks. Then reading would often wait for the others.
  UV_THREADPOOL_SIZE: '16',
  // All threads use the same few buffers again. By default, glibc asks the system for each, which has to clear it.
  MALLOC_ARENA_MAX: '1',
  MALLOC_MMAP_THRESHOLD_: String(32 * 1024 * 1024),
  MALLOC_TRIM_THRESHOLD_: String(64 * 1024 * 1024),
};

/**
 * In MiB. The process has few objects, but large buffers count towards the heap: with the small initial size, a full
 * collection would follow every few packs.
 */
const heapOptions = ['--max-semi-space-size=2', '--initial-old-space-size=32'];

interface Conduct {
  /** True if nobody waits for it. Then it leaves most of a busy processor to the servers of the machine. */
  readonly isPatient: boolean;
  readonly report: (done: number, total: number) => void;
}

/**
 * Runs beside the process, and informs it. It is awaited also if the process fails.
 * @param ended aborted when the process has its result or error
 */
export type Companion = (tell: (update: StoreUpdate) => void, ended: AbortSignal) => Promise<void>;

interface Task<Order> {
  readonly order: Order;
  readonly companion?: Companion;
}

export type StoreTask = Task<CopyOrder>;

/**
 * Stores a copy of a server's data with a low priority, and returns the description of its image.
 * @param prepare makes the copy. The process loads its modules meanwhile, which takes up to a second.
 */
export function storeInProcess(
  prepare: () => Promise<StoreTask>,
  report: Conduct['report'],
  signal: AbortSignal,
): Promise<Json> {
  const prepared = async (): Promise<Task<ImageOrder>> => {
    const task = await prepare();
    return { ...task, order: { kind: 'store', ...task.order } };
  };
  return runProcess(prepared, { report, isPatient: true, descriptors: [] }, signal);
}

/**
 * Writes the files of an image into an empty directory, which `makeTree` holds open.
 * @throws KlusterError backup_damaged
 */
export async function fetchInProcess(
  { directory, isPatient, report, ...order }: FetchOrder & Conduct & { readonly directory: string },
  signal: AbortSignal,
): Promise<void> {
  const target = await open(directory);
  try {
    const task: Task<ImageOrder> = { order: { kind: 'fetch', ...order } };
    await runProcess(() => Promise.resolve(task), { isPatient, report, descriptors: [target.fd] }, signal);
  } finally {
    await target.close();
  }
}

interface ProcessSetting extends Conduct {
  readonly descriptors: readonly number[];
}

/**
 * Gigabytes pass through short-lived buffers. In a process of its own, collecting them is cheap and delays no heartbeat, and
 * the memory is free afterwards. The process ends together with this one.
 */
async function runProcess(
  prepare: () => Promise<Task<ImageOrder>>,
  { isPatient, report, descriptors }: ProcessSetting,
  signal: AbortSignal,
): Promise<Json> {
  signal.throwIfAborted();
  const child = fork(program, [], {
    execArgv: heapOptions,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc', ...descriptors],
    env: { ...process.env, ...environment },
    // Ctrl-C ends the agent, which ends this process.
    detached: true,
  });
  // Not by the process itself, because loading its code is most of the work for a small image.
  if (isPatient && child.pid !== undefined) lowerPriority(child.pid);
  const exited = new Promise<string>((resolve) => {
    // Not `exit`, which may come before the last message.
    child.once('close', (code, killedBy) => resolve(killedBy ?? `exit code ${String(code)}`));
    child.once('error', (error) => resolve(error.message));
  });
  const ended = sharedAbort();
  let stopListening = (): void => undefined;
  try {
    const result = new Promise<Json>((resolve, reject) => {
      stopListening = whenAborted(signal, () => {
        reject(toError(signal.reason));
      });
      child.on('message', (sent) => {
        const message = Parse(ImageMessage, sent);
        if (message.type === 'progress') report(message.done, message.total);
        else if (message.type === 'done') resolve(message.result as Json);
        else reject(failure(message));
      });
      void exited.then((how) => {
        reject(new KlusterError('agent_refused', `the process that transfers the image has ended: ${how}`));
      });
    });
    const end = (): void => ended.abort();
    result.then(end, end);
    // If the process has ended or did not start, `result` says why.
    const tell = (message: ImageOrder | StoreUpdate): void => {
      if (child.connected) child.send(message, () => undefined);
    };
    const { order, companion } = await prepare();
    tell(order);
    await companion?.(tell, ended.signal);
    return await result;
  } finally {
    stopListening();
    ended.abort();
    child.kill('SIGKILL');
    await exited;
  }
}

const toError = (reason: unknown): Error => (reason instanceof Error ? reason : new Error(String(reason)));

const failure = ({ kind, message }: Extract<ImageMessage, { type: 'failed' }>): KlusterError =>
  new KlusterError(isErrorName(kind) ? kind : 'internal', message);
