import { randomUUID } from 'node:crypto';
import { chmod, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pino, type Logger } from 'pino';
import type {
  Account,
  AgentEvent,
  InstanceSize,
  InstanceSpec,
  InstanceView,
  StrayProcess,
  Strays,
} from '../../base/core/agent-protocol.ts';
import { isDeadlineError } from '../../base/core/abort.ts';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import type { InstanceId } from '../../base/core/ids.ts';
import { sortedJson, type Json, type JsonObject } from '../../base/core/json.ts';
import { resealedText } from '../../base/core/trust/reseal.ts';
import { unseal } from '../../base/core/trust/seal.ts';
import type { EngineInstance } from '../../base/engines/engine.ts';
import { unknownVersion } from '../../base/engines/installed.ts';
import { lockFile, type FileLock } from '../../base/system/file-lock.ts';
import { LogWatch, type WatchedLog } from '../../base/system/bounded-log.ts';
import { AccountsText, parseBody, parseSpec } from '../bodies.ts';
import { detectCgroup } from '../cgroup/detect.ts';
import { tokened, type CgroupDriver } from '../cgroup/driver.ts';
import { Engines } from './engines.ts';
import { assertOwned, strayDirectories } from './instance-directories.ts';
import {
  parseInstanceRecord,
  recordDirectory,
  RecordStore,
  type InstanceRecord,
} from '../instance-record.ts';
import { pin, pinOf } from './instance-version.ts';
import { withSize } from './instance-size.ts';
import { Instance } from './instance.ts';
import { strayProcesses } from './stray-processes.ts';
import { savedFiles } from '../../base/engines/mysql/replication/save-transactions.ts';

export interface InstancesOptions {
  /** Directory for the agent's data; created if missing. Only one agent can use it at a time. */
  readonly stateDirectory: string;
  /** Decrypts `sealedAccounts`. */
  readonly secret: string;
  /** A secret that decrypts accounts in records of earlier versions. */
  readonly formerSecret?: string;
  /** Of the agent's own accounts in the engines. */
  readonly localPassword: string;
  /** Default: `<stateDirectory>/templates`. Several agents of a machine may share it. */
  readonly templateDirectory?: string;
  /** Directories of the engines by name. Default: the usual places. */
  readonly engineDirectories?: Readonly<Record<string, string>>;
  /** Default: detected; null: no cgroup support. */
  readonly cgroup?: CgroupDriver | null;
  readonly logger?: Logger;
  /** In ms; how long to wait for an earlier agent to release the state directory. */
  readonly lockWaitMs?: number;
}

export type InstancesEvent = Extract<AgentEvent, { type: 'instance' | 'removed' }>;

const defaultLockWaitMs = 10_000;

/** All instances of one machine. Their processes keep running when the agent ends. */
export class Instances {
  readonly engines: Engines;
  readonly cgroup: CgroupDriver | null;
  readonly #secret: string;
  readonly #localPassword: string;
  readonly #store: RecordStore;
  readonly #lock: FileLock;
  readonly #logger: Logger;
  readonly #instances = new Map<InstanceId, Instance>();
  readonly #logs = new Map<InstanceId, readonly WatchedLog[]>();
  #logWatch: LogWatch | null = null;
  readonly #listeners = new Set<(event: InstancesEvent) => void>();

  private constructor(parts: {
    options: InstancesOptions;
    engines: Engines;
    store: RecordStore;
    lock: FileLock;
    logger: Logger;
  }) {
    const { options } = parts;
    this.engines = parts.engines;
    this.cgroup = options.cgroup === undefined ? detectCgroup() : options.cgroup;
    this.#secret = options.secret;
    this.#localPassword = options.localPassword;
    this.#store = parts.store;
    this.#lock = parts.lock;
    this.#logger = parts.logger;
  }

  /**
   * Reads the records, adopts running processes, and continues interrupted operations in the background.
   * @throws KlusterError internal when another agent uses the state directory or a record cannot be read
   */
  static async open(options: InstancesOptions): Promise<Instances> {
    const { stateDirectory } = options;
    const logger = options.logger ?? pino({ level: 'silent' });
    await mkdir(stateDirectory, { recursive: true, mode: 0o711 });
    const lock = await lockState(stateDirectory, options.lockWaitMs ?? defaultLockWaitMs);
    try {
      const templates = options.templateDirectory ?? join(stateDirectory, 'templates');
      await mkdir(templates, { recursive: true });
      await chmod(templates, 0o711);
      const certificateDirectory = join(stateDirectory, 'certificate');
      const engines = await Engines.open({ ...options, templateDirectory: templates, certificateDirectory });
      const store = await RecordStore.open(recordDirectory(stateDirectory));
      const instances = new Instances({ options, engines, store, lock, logger });
      await instances.#resume(await readableRecords(store, options));
      return instances;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  async #resume(records: readonly InstanceRecord[]): Promise<void> {
    for (const record of records) this.#add(record, this.#engineOf(record));
    const all = [...this.#instances.values()];
    for (const instance of all) await instance.adopt();
    this.#logWatch = new LogWatch(
      () => [...this.#logs.values()].flat(),
      (log, reason) => {
        this.#logger.warn({ log, reason }, 'a log cannot be shortened');
      },
    );
    for (const instance of all) {
      instance.resume().then(
        () => {
          this.#forgetRemoved(instance);
        },
        (error: unknown) => {
          const { instanceId } = instance.record;
          this.#logger.error(
            { instance: instanceId, reason: errorText(error) },
            'an instance from before the restart cannot be managed',
          );
          this.#forgetRemoved(instance);
        },
      );
    }
  }

  /**
   * Calls the listener after every change and removal.
   * @returns a function that ends this
   */
  subscribe(listener: (event: InstancesEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  list(): readonly InstanceView[] {
    return [...this.#instances.values()].map((instance) => instance.view());
  }

  /**
   * Finds directories and processes below these base directories that belong to no known instance, e.g. after
   * the loss of a state directory.
   */
  async strays(bases: readonly string[]): Promise<Strays> {
    const owned = [...this.#instances.values()].map((instance) => instance.owned);
    const directories: string[] = [];
    const processes: StrayProcess[] = [];
    for (const base of new Set(bases)) {
      directories.push(...(await strayDirectories(base, owned)));
      for (const uid of this.engines.uids) processes.push(...strayProcesses(base, owned, uid));
    }
    // Metadata servers have base directories of their own.
    return { directories, processes, saved: await savedFiles([...bases, ...this.baseDirectories]) };
  }

  /** Base directories of all instances, with duplicates. */
  get baseDirectories(): readonly string[] {
    return [...this.#instances.values()].flatMap(({ record }) => this.engines.directories(record.spec));
  }

  /** @throws KlusterError instance_not_found */
  find(id: InstanceId): Instance {
    const instance = this.#instances.get(id);
    if (instance !== undefined) return instance;
    throw new KlusterError('instance_not_found', `There is no instance ${id} on this machine`);
  }

  /**
   * Creates an instance and waits until it accepts sessions. A repeated call with the same specification
   * continues the first one. After a failure everything is removed.
   * @throws KlusterError instance_conflict, port_busy, engine_missing, instance_start_failed,
   * invalid_parameters
   */
  async create(id: InstanceId, body: InstanceSpec): Promise<InstanceView> {
    const spec = parseSpec(body);
    const known = this.#instances.get(id);
    if (known === undefined) return this.#createNew(id, spec);
    if (known.record.phase === 'deleting') {
      await this.remove(id);
      return this.create(id, spec);
    }
    if (this.#essence(known.record.spec) !== this.#essence(spec)) {
      throw new KlusterError('instance_conflict', `Instance ${id} exists with other settings`);
    }
    return known.record.phase === 'creating' ? known.create() : known.start();
  }

  async #createNew(id: InstanceId, spec: InstanceSpec): Promise<InstanceView> {
    const record: InstanceRecord = {
      instanceId: id,
      spec,
      token: randomUUID(),
      phase: 'creating',
      desired: 'running',
      engineVersion: unknownVersion,
      cpuLimit: spec.cpuLimit ?? null,
      restarts: 0,
      lastExit: null,
      operationKeys: [],
    };
    const engine = this.#engineOf(record);
    if (spec.version === undefined) record.engineVersion = engine.version;
    else pin(record, spec.version);
    this.#assertPortsUnclaimed(engine);
    const instance = this.#add(record, engine);
    try {
      return await instance.create();
    } catch (error) {
      this.#forgetRemoved(instance);
      throw error;
    }
  }

  /**
   * Moves a stopped server to another port, for example because another program uses its own one. If the server runs
   * after all, it keeps its port.
   */
  async startAt(id: InstanceId, port: number): Promise<InstanceView> {
    const instance = await this.#respecify(id, (before) => {
      const { spec } = before.record;
      return before.view().pid === null ? this.engines.atPort(spec, port) : spec;
    });
    return instance.start();
  }

  /**
   * Replaces the accounts for data that the instance gets in future, from a template or a backup. The running server
   * is not interrupted, and its accounts stay as they are.
   */
  async setAccounts(id: InstanceId, sealedAccounts: string): Promise<InstanceView> {
    // An error about the accounts must come before the supervision ends.
    this.#accounts({ ...this.find(id).record.spec, sealedAccounts });
    const instance = await this.#respecify(id, ({ record }) => ({ ...record.spec, sealedAccounts }));
    await instance.resume();
    return instance.view();
  }

  /** Replaces the size with which the server starts. The running server is not interrupted. */
  async setSize(id: InstanceId, size: InstanceSize): Promise<void> {
    const { spec } = this.find(id).record;
    const sized = withSize(spec, size);
    if (this.#essence(sized) !== this.#essence(spec)) await (await this.#respecify(id, () => sized)).resume();
  }

  /** Changes the specification without an effect on the process. If it fails, the former one stays. */
  async #respecify(id: InstanceId, change: (before: Instance) => InstanceSpec): Promise<Instance> {
    const before = this.find(id);
    await before.release();
    const supervise = async (record: InstanceRecord): Promise<Instance> => {
      const instance = this.#add(record, this.#engineOf(record));
      await instance.adopt();
      return instance;
    };
    let next: InstanceRecord;
    try {
      next = { ...before.record, spec: change(before) };
      await this.#store.save(next);
    } catch (error) {
      await supervise(before.record);
      throw error;
    }
    return supervise(next);
  }

  /** The record for `takeOver` by another agent of this machine; null if there is no such instance. */
  recordOf(id: InstanceId): JsonObject | null {
    const record = this.#instances.get(id)?.record;
    return record === undefined ? null : (JSON.parse(JSON.stringify(record)) as JsonObject);
  }

  /**
   * Takes over the supervision of an instance from another supervisor on this machine. The process is not
   * interrupted. Can be repeated.
   * @throws KlusterError instance_conflict when its directories do not belong to the record
   */
  async takeOver(given: unknown): Promise<InstanceView> {
    const record = parseInstanceRecord(given);
    const known = this.#instances.get(record.instanceId);
    if (known?.record.token === record.token) return known.view();
    const engine = this.#engineOf(record);
    const { instanceId, token } = record;
    await assertOwned({ instanceId, token, directories: engine.directories });
    this.#assertPortsUnclaimed(engine);
    await this.#store.save(record);
    const instance = this.#add(record, engine);
    await instance.adopt();
    await instance.resume();
    return instance.view();
  }

  /** Ends the supervision, because another agent has taken over. The process and the directories stay. */
  async letGo(id: InstanceId): Promise<void> {
    const instance = this.#instances.get(id);
    if (instance === undefined) return;
    await instance.release();
    this.#instances.delete(id);
    this.#logs.delete(id);
    await this.#store.delete(id);
  }

  /** Ends the process and removes all directories. Has no effect if there is no such instance. */
  async remove(id: InstanceId): Promise<void> {
    const instance = this.#instances.get(id);
    if (instance === undefined) return;
    await instance.remove();
    this.#forgetRemoved(instance);
  }

  /** Ends the supervision. Engine processes keep running, and the next agent adopts them. */
  async close(): Promise<void> {
    this.#listeners.clear();
    await this.#logWatch?.stop();
    await Promise.all([...this.#instances.values()].map((instance) => instance.release()));
    await this.#lock.release();
  }

  #add(record: InstanceRecord, engine: EngineInstance): Instance {
    const instance = new Instance({
      record,
      engine,
      store: this.#store,
      cgroup: this.cgroup === null ? null : tokened(this.cgroup, record.token),
      logger: this.#logger,
      changed: (view) => {
        this.#notify({ type: 'instance', at: new Date().toISOString(), instance: view });
      },
    });
    this.#instances.set(record.instanceId, instance);
    this.#logs.set(
      record.instanceId,
      [engine.logFile, ...(engine.otherLogs ?? [])].map((path) => ({ path, owner: engine.user })),
    );
    return instance;
  }

  #forgetRemoved(instance: Instance): void {
    const { instanceId } = instance.record;
    if (!instance.removed || this.#instances.get(instanceId) !== instance) return;
    this.#instances.delete(instanceId);
    this.#logs.delete(instanceId);
    this.#notify({ type: 'removed', at: new Date().toISOString(), instanceId });
  }

  #notify(event: InstancesEvent): void {
    for (const listener of this.#listeners) listener(event);
  }

  #engineOf(record: InstanceRecord): EngineInstance {
    const { instanceId: id, spec } = record;
    const secrets = { accounts: this.#accounts(spec), localPassword: this.#localPassword };
    return this.engines.instance({ id, spec, ...secrets, pinned: () => pinOf(record) });
  }

  /**
   * Stopped instances keep their ports.
   * @throws KlusterError port_busy
   */
  #assertPortsUnclaimed(engine: EngineInstance): void {
    for (const { record } of this.#instances.values()) {
      const other = record.spec;
      const taken = other.hostaddr === engine.hostaddr && engine.ports.includes(other.port);
      if (taken) {
        throw new KlusterError(
          'port_busy',
          `Port ${String(other.port)} on ${other.hostaddr} belongs to instance ${record.instanceId}`,
        );
      }
    }
  }

  #accounts(spec: InstanceSpec): readonly Account[] {
    let text: string;
    try {
      text = unseal(this.#secret, 'agent-accounts', spec.sealedAccounts);
    } catch (error) {
      throw new KlusterError(
        'bad_request',
        'sealedAccounts cannot be decrypted: manager and agent have different secrets, or it was altered',
        { cause: error },
      );
    }
    return parseBody(AccountsText, JSON.parse(text));
  }

  /**
   * The part of a specification that must be equal. The encrypted accounts are left out, because each
   * encryption gives a different text. So is the version, which only counts at the creation.
   */
  #essence(spec: InstanceSpec): string {
    const { sealedAccounts: _, version: __, ...open } = spec;
    return sortedJson({ ...open, accounts: this.#accounts(spec) } as unknown as Json);
  }
}

/** All records, with accounts that `secret` decrypts. */
async function readableRecords(
  store: RecordStore,
  { secret, formerSecret }: InstancesOptions,
): Promise<readonly InstanceRecord[]> {
  const records = await store.load();
  if (formerSecret === undefined) return records;
  return Promise.all(
    records.map(async (record) => {
      const sealedAccounts = resealedText(record.spec.sealedAccounts, formerSecret, secret);
      if (sealedAccounts === record.spec.sealedAccounts) return record;
      const readable = { ...record, spec: { ...record.spec, sealedAccounts } };
      await store.save(readable);
      return readable;
    }),
  );
}

async function lockState(stateDirectory: string, waitMs: number): Promise<FileLock> {
  try {
    return await lockFile(join(stateDirectory, 'agent.lock'), AbortSignal.timeout(waitMs));
  } catch (error) {
    if (!isDeadlineError(error)) throw error;
    throw new KlusterError('internal', `Another agent uses the state directory ${stateDirectory}`, {
      cause: error,
    });
  }
}
