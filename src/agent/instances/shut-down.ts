import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { detectCgroup } from '../cgroup/detect.ts';
import { tokened } from '../cgroup/driver.ts';
import { whenNotBusy } from '../cgroup/files.ts';
import { RecordStore, type InstanceRecord } from '../instance-record.ts';
import { isDeadlineError, withDeadline } from '../../base/core/abort.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { InstanceId } from '../../base/core/ids.ts';
import { within } from '../../base/core/timing.ts';
import { EngineProcess } from '../../base/engines/engine-process.ts';
import type { EngineInstance } from '../../base/engines/engine.ts';
import { engineKinds } from '../../base/engines/registry.ts';
import { lockFile } from '../../base/system/file-lock.ts';
import type { ProcessIdentity } from '../../base/system/process-identity.ts';
import { endOrphans, engineProcesses, removeData } from './engine-owner.ts';
import { Engines } from './engines.ts';
import { ownedBy } from './instance-directories.ts';
import { pinOf } from './instance-version.ts';
import { whileWorking } from '../../base/system/file-work.ts';

export interface ShutDownOptions {
  /** State directory of an agent that has ended or will end soon. */
  readonly stateDirectory: string;
  /** Of the agent's own accounts in the engines; empty if it is lost. */
  readonly localPassword: string;
  /** Whether to remove all directories and records of the instances too. */
  readonly remove: boolean;
}

export interface ShutDownReport {
  readonly stopped: readonly InstanceId[];
  /** Directories with names of instances that the agent did not create. They were left alone. */
  readonly foreign: readonly string[];
}

const lockWaitMs = 20_000;
/** In ms without progress. */
const orderlyMs = 90_000;
const killMs = 15_000;

interface Found {
  readonly record: InstanceRecord;
  readonly engine: EngineInstance;
  readonly processes: readonly ProcessIdentity[];
}

/**
 * Ends the engine processes of a state directory without an agent. The desired states of the instances do not
 * change, so the next agent starts them again. Holds the agent's lock meanwhile.
 *
 * @throws KlusterError already_running while an agent uses the state directory
 */
export async function shutDownInstances(options: ShutDownOptions): Promise<ShutDownReport> {
  const { stateDirectory, remove } = options;
  const records = join(stateDirectory, 'instances');
  if (!existsSync(records)) return { stopped: [], foreign: [] };
  const lock = await agentLock(stateDirectory);
  try {
    const store = await RecordStore.open(records);
    const engines = await Engines.open({
      templateDirectory: join(stateDirectory, 'templates'),
      certificateDirectory: join(stateDirectory, 'certificate'),
    });
    const searches = (await store.load()).map(async (record): Promise<Found> => {
      const { instanceId: id, spec } = record;
      // No accounts, because they are needed only to create an instance.
      const engine = engines.instance({
        id,
        spec,
        accounts: [],
        localPassword: options.localPassword,
        pinned: () => pinOf(record),
      });
      return { record, engine, processes: await engineProcesses(engine) };
    });
    const found = await Promise.all(searches);
    for (const { name } of engineKinds) {
      const instances = found.filter(({ record }) => record.spec.engine === name);
      // All engines are closed for writes before the first one ends, because commits wait for
      // acknowledgements of other nodes.
      const running = instances.filter(({ processes }) => processes.length > 0);
      const inOrder = await Promise.all(running.map(({ engine }) => endsInOrder(engine)));
      await Promise.all(running.map((one, index) => endProcesses(one, inOrder[index] === true)));
      await Promise.all(instances.map((one) => endOrphans(one.engine, ownedBy(one))));
    }
    const foreign = remove ? await removeAll(found, store) : [];
    const stopped = found.filter(({ processes }) => processes.length > 0);
    return { stopped: stopped.map(({ record }) => record.instanceId), foreign };
  } finally {
    await lock.release();
  }
}

async function agentLock(stateDirectory: string): Promise<{ release(): Promise<void> }> {
  try {
    return await lockFile(join(stateDirectory, 'agent.lock'), AbortSignal.timeout(lockWaitMs));
  } catch (error) {
    if (!isDeadlineError(error)) throw error;
    throw new KlusterError('already_running', `an agent still uses ${stateDirectory}`, { cause: error });
  }
}

async function endProcesses({ record, engine, processes }: Found, inOrder: boolean): Promise<void> {
  for (const identity of processes) {
    const process = EngineProcess.adopt(identity);
    try {
      if (inOrder) process.signal(engine.stopSignal);
      const watched = { identity, logFile: engine.logFile, signal: new AbortController().signal };
      if (inOrder && (await whileWorking(orderlyMs, watched, process.exited)) !== 'late') continue;
      process.kill();
      if (await endsWithin(process, killMs)) continue;
      throw new KlusterError(
        'agent_refused',
        `process ${String(identity.pid)} of ${record.instanceId} does not end after SIGKILL`,
      );
    } finally {
      process.release();
    }
  }
}

async function endsWithin(process: EngineProcess, milliseconds: number): Promise<boolean> {
  return (await within(milliseconds, process.exited)) !== 'late';
}

async function removeAll(found: readonly Found[], store: RecordStore): Promise<readonly string[]> {
  const cgroup = detectCgroup();
  const foreign: string[] = [];
  for (const one of found) {
    const { instanceId, token } = one.record;
    if (cgroup !== null) {
      await whenNotBusy(() => {
        tokened(cgroup, token).remove(instanceId);
      });
    }
    foreign.push(...(await removeData(one.engine, ownedBy(one))));
    await store.delete(instanceId);
  }
  return foreign;
}

/** In ms; longer than an engine normally needs to end the waiting commits of its clients. */
const closingMs = 6_000;

/**
 * Whether the process can be shut down safely. Otherwise, or if it does not answer in time, it must be
 * killed.
 */
export async function endsInOrder(engine: EngineInstance): Promise<boolean> {
  const ask = engine.mayEndInOrder?.bind(engine);
  if (ask === undefined) return true;
  try {
    return await withDeadline(closingMs + (engine.lastTransactionsMs ?? 0), undefined, ask);
  } catch (error) {
    if (isDeadlineError(error)) return false;
    throw error;
  }
}

interface Ended {
  readonly engine: EngineInstance;
  readonly logger: Logger;
}

/** Never fails, e.g. on a full disk: the next start then treats the data as after a failure of the machine. */
export async function afterEnd({ engine, logger }: Ended): Promise<void> {
  try {
    await engine.endOrphans?.();
    await engine.afterEnd?.();
  } catch (error) {
    logger.warn(
      { datadir: engine.datadir, reason: errorText(error) },
      'an ended server has left processes, or its files are not synced',
    );
  }
}
