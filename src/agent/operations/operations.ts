import { mkdir, readFile, readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Logger } from 'pino';
import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { isDeadlineError, withDeadline } from '../../base/core/abort.ts';
import type { OperationProgress, OperationRequest, OperationView } from '../../base/core/agent-protocol.ts';
import { KlusterError, errorText, toKlusterError } from '../../base/core/errors/kluster-error.ts';
import type { Json } from '../../base/core/json.ts';
import { valuesField } from '../../base/core/user-values.ts';
import { resealed } from '../../base/core/trust/reseal.ts';
import { SerialQueue } from '../../base/core/serial-queue.ts';
import { sharedAbort } from '../../base/core/shared-abort.ts';
import { pause } from '../../base/core/timing.ts';
import { replaceFile } from '../../base/system/replace-file.ts';
import type { Instances } from '../instances/instances.ts';
import type { Listener, OperationContext, OperationKind } from './operation.ts';
import { onProgress, trackProgress } from '../../base/core/progress.ts';

const Stored = Type.Object({
  key: Type.String(),
  kind: Type.String(),
  request: Type.Unknown(),
  state: Type.Union([Type.Literal('running'), Type.Literal('done'), Type.Literal('failed')]),
  result: Type.Unknown(),
  error: Type.Union([
    Type.Object({
      kind: Type.String(),
      message: Type.String(),
      user_values: Type.Optional(Type.Array(Type.String())),
    }),
    Type.Null(),
  ]),
  /**
   * Data with which the operation continues. Absent if it has stored none, or was started by an earlier
   * version.
   */
  notes: Type.Optional(Type.Unknown()),
  /** In ms since 1970; 0 while it runs. */
  endedAt: Type.Number(),
  /** True from the result until the `cleanUp` of its kind has ended. */
  needsCleanUp: Type.Optional(Type.Boolean()),
});
type Stored = Static<typeof Stored>;

interface Known {
  stored: Stored;
  progress: OperationProgress | null;
  /** Shared by the operations of a subject, because they wait for each other. */
  advances: { count: number };
  listener: Listener | null;
  readonly abort: AbortController;
  running: Promise<void>;
  /** Aborted when the operation has its result or error, or was interrupted. */
  readonly ended: AbortController;
}

export interface OperationsOptions {
  /** Directory with one file per operation, in the state directory of the agent. */
  readonly directory: string;
  readonly kinds: readonly OperationKind[];
  readonly instances: Instances;
  readonly secret: string;
  /** A secret that decrypts requests from before an update. */
  readonly formerSecret?: string;
  readonly logger: Logger;
}

/** In ms; how long the result of an operation is kept for its caller. */
const keptMs = 3 * 86_400_000;
/** In ms. A clean-up that takes longer probably hangs on a broken disk. */
const cleanUpWaitMs = 600_000;
const keyPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,150}$/;

/**
 * The operations of one agent, identified by keys. They are stored before they start and continue after a
 * restart.
 */
export class Operations {
  readonly #options: OperationsOptions;
  readonly #known = new Map<string, Known>();
  readonly #turns = new Map<string, SerialQueue>();
  readonly #advances = new WeakMap<SerialQueue, Known['advances']>();
  readonly #cleanUps = new Set<Promise<void>>();
  #closing = false;

  private constructor(options: OperationsOptions) {
    this.#options = options;
  }

  static async open(options: OperationsOptions): Promise<Operations> {
    const operations = new Operations(options);
    const { directory, secret, formerSecret } = options;
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const interrupted: Stored[] = [];
    for (const name of (await readdir(directory)).filter((file) => file.endsWith('.json'))) {
      const found = JSON.parse(await readFile(join(directory, name), 'utf8')) as Json;
      const readable = formerSecret === undefined ? found : resealed(found, formerSecret, secret);
      const stored = Value.Parse(Stored, readable);
      if (JSON.stringify(readable) !== JSON.stringify(found)) await operations.#save(stored);
      if (stored.state === 'running') interrupted.push(stored);
      else if (stored.needsCleanUp === true) operations.#run(stored);
      else operations.#known.set(stored.key, known(stored));
    }
    // After the clean-ups, which would otherwise wait for hours.
    for (const stored of interrupted) operations.#run(stored);
    return operations;
  }

  /**
   * Starts the operation if it is new or has failed. A running or finished one is only returned.
   * @throws KlusterError bad_request, invalid_parameters
   */
  async begin(key: string, { kind, request }: OperationRequest): Promise<OperationView> {
    if (!keyPattern.test(key))
      throw new KlusterError('bad_request', `${JSON.stringify(key)} is not a valid key`);
    const there = this.#known.get(key);
    if (there !== undefined && there.stored.state !== 'failed') return view(there);
    this.#kind(kind).check(request);
    const stored: Stored = { key, kind, request, state: 'running', result: null, error: null, endedAt: 0 };
    await this.#forgetOld();
    await this.#save(stored);
    // The same request may have arrived again while this one was being stored.
    const meanwhile = this.#known.get(key);
    return view(meanwhile === undefined || meanwhile === there ? this.#run(stored) : meanwhile);
  }

  /**
   * @param waitMs how long to wait for the end of a running operation
   * @throws KlusterError operation_not_found
   */
  async view(key: string, waitMs = 0): Promise<OperationView> {
    const found = this.#find(key);
    if (waitMs > 0 && found.stored.state === 'running') await pause(waitMs, found.ended.signal);
    return view(found);
  }

  /**
   * Passes a message to a running operation.
   * @returns its answer; null if it does not listen
   * @throws KlusterError operation_not_found
   */
  async tell(key: string, message: unknown): Promise<Json> {
    const { listener, ended, abort } = this.#find(key);
    return listener === null || ended.signal.aborted || abort.signal.aborted ? null : listener(message);
  }

  /** Stops the operation and deletes it; resolves when it has ended. */
  async remove(key: string): Promise<void> {
    const found = this.#known.get(key);
    found?.abort.abort(new KlusterError('job_cancelled', `the operation ${key} was ended`));
    await found?.running;
    if (found !== undefined && hasLeftovers(found.stored)) await this.#discard(found.stored);
    this.#known.delete(key);
    const subjects = new Set([...this.#known.values()].map(({ stored }) => this.#subjectOf(stored)));
    for (const [subject, { isTaken }] of this.#turns)
      if (!isTaken && !subjects.has(subject)) this.#turns.delete(subject);
    await rm(this.#path(key), { force: true });
  }

  /** Interrupts all operations; the next agent continues them. */
  async close(): Promise<void> {
    this.#closing = true;
    for (const { abort } of this.#known.values()) abort.abort(new Error('the agent ends'));
    await Promise.all([...this.#known.values()].map(({ running }) => running));
  }

  #find(key: string): Known {
    const found = this.#known.get(key);
    if (found !== undefined) return found;
    throw new KlusterError('operation_not_found', `there is no operation ${key} on this machine`);
  }

  #run(stored: Stored): Known {
    const running = known(stored);
    this.#known.set(stored.key, running);
    running.running = this.#perform(running).finally(() => running.ended.abort());
    return running;
  }

  /** The next operation of the subject also waits for the clean-up, because it may need the disk space. */
  async #perform(operation: Known): Promise<void> {
    const work = async (): Promise<void> => {
      if (operation.stored.state === 'running') await this.#execute(operation);
      // An agent that is closing has not stored the result, so the next one needs the temporary data.
      if (operation.stored.needsCleanUp !== true || this.#closing) return;
      const cleaning = this.#cleanUp(operation).finally(() => this.#cleanUps.delete(cleaning));
      this.#cleanUps.add(cleaning);
      operation.ended.abort();
      await cleaning;
    };
    const turns = this.#turnsFor(operation.stored);
    if (turns !== null) {
      operation.advances = this.#advances.get(turns) ?? operation.advances;
      this.#advances.set(turns, operation.advances);
    }
    onProgress(operation.abort.signal, () => {
      operation.advances.count += 1;
    });
    await (turns === null ? work() : turns.take(work));
  }

  async #execute(operation: Known): Promise<void> {
    const { stored, abort } = operation;
    const { logger } = this.#options;
    const { key, kind, request } = stored;
    let end: Pick<Stored, 'state' | 'result' | 'error' | 'needsCleanUp'>;
    try {
      abort.signal.throwIfAborted();
      const found = this.#kind(kind);
      const result = await found.run(this.#contextOf(operation), request);
      end = { state: 'done', result, error: null, needsCleanUp: found.cleanUp !== null };
    } catch (thrown) {
      if (abort.signal.aborted) return;
      const error = toKlusterError(thrown);
      logger.warn({ operation: key, kind, reason: errorText(thrown) }, 'operation failed');
      end = {
        state: 'failed',
        result: null,
        error: { kind: error.kind, message: error.message, ...valuesField(error.userValues) },
      };
    }
    operation.stored = { ...stored, ...end, endedAt: Date.now() };
    if (this.#closing) return;
    await this.#save(operation.stored).catch((error: unknown) => {
      // Not fatal: the next agent runs the operation again.
      logger.error(
        { operation: key, reason: errorText(error) },
        'the end of an operation could not be stored',
      );
    });
  }

  #contextOf(operation: Known): OperationContext {
    const { instances, secret, directory } = this.#options;
    const { key, notes = null } = operation.stored;
    const reached = trackProgress(operation.abort.signal);
    return {
      key,
      signal: operation.abort.signal,
      instances,
      secret,
      notes: notes as Json,
      report: (progress) => {
        operation.progress = progress;
        reached(progress.done);
      },
      stateDirectory: dirname(directory),
      listen: (listener) => {
        operation.listener = listener;
      },
      cleanedUp: () => this.#cleanedUp(operation.abort.signal),
      keep: async (kept) => {
        operation.stored = { ...operation.stored, notes: kept };
        await this.#save(operation.stored);
      },
    };
  }

  async #cleanedUp(signal: AbortSignal): Promise<void> {
    await withDeadline(cleanUpWaitMs, signal, () => Promise.all(this.#cleanUps)).catch((error: unknown) => {
      if (!isDeadlineError(error)) throw error;
    });
  }

  /** After an error, the next agent tries again. */
  async #cleanUp(operation: Known): Promise<void> {
    const { instances, logger } = this.#options;
    const { key, kind, request } = operation.stored;
    try {
      await this.#kind(kind).cleanUp?.(instances, request);
      operation.stored = { ...operation.stored, needsCleanUp: false };
      await this.#save(operation.stored);
    } catch (error) {
      logger.error(
        { operation: key, reason: errorText(error) },
        'the temporary data of an operation could not be removed',
      );
    }
  }

  async #discard(stored: Stored): Promise<void> {
    const turns = this.#turnsFor(stored);
    // Another operation of the subject may take hours. Then the rest stays until the next one of this kind.
    if (turns === null || turns.isTaken) return;
    await turns.take(async () => this.#kind(stored.kind).cleanUp?.(this.#options.instances, stored.request));
  }

  /** Null if the operation never waits for others. */
  #turnsFor(stored: Stored): SerialQueue | null {
    const subject = this.#subjectOf(stored);
    if (subject === null) return null;
    const turns = this.#turns.get(subject) ?? new SerialQueue();
    this.#turns.set(subject, turns);
    return turns;
  }

  #subjectOf({ kind, request }: Stored): string | null {
    try {
      return this.#kind(kind).subject(request);
    } catch {
      // A request that another version has stored. Running it fails with the same error.
      return null;
    }
  }

  #kind(name: string): OperationKind {
    const kind = this.#options.kinds.find((candidate) => candidate.name === name);
    if (kind !== undefined) return kind;
    throw new KlusterError('bad_request', `this agent does not know the operation ${JSON.stringify(name)}`);
  }

  async #forgetOld(): Promise<void> {
    for (const { stored } of this.#known.values()) {
      if (stored.state === 'running' || Date.now() - stored.endedAt <= keptMs) continue;
      // One broken disk must not prevent the operations of all other nodes.
      await this.remove(stored.key).catch((error: unknown) => {
        this.#options.logger.error(
          { operation: stored.key, reason: errorText(error) },
          'an old operation could not be removed',
        );
      });
    }
  }

  #path(key: string): string {
    return join(this.#options.directory, `${key}.json`);
  }

  async #save(stored: Stored): Promise<void> {
    await replaceFile(this.#path(stored.key), JSON.stringify(stored));
  }
}

const hasLeftovers = ({ state, needsCleanUp }: Stored): boolean => state !== 'done' || needsCleanUp === true;

const known = (stored: Stored): Known => ({
  stored,
  progress: null,
  advances: { count: 0 },
  listener: null,
  // Reading a backup opens many objects at the same time.
  abort: sharedAbort(),
  running: Promise.resolve(),
  ended: sharedAbort(),
});

function view({ stored, progress, advances }: Known): OperationView {
  const { key, kind, state, result, error } = stored;
  return { key, kind, state, progress, advances: advances.count, result: result as Json, error };
}
