import { join } from 'node:path';
import type { Logger } from 'pino';
import {
  machineSeries,
  type InstanceView,
  type RecordedSeries,
  type SeriesRequest,
} from '../../base/core/agent-protocol.ts';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import { figures, recordMs, type Figure } from '../../base/core/figures.ts';
import type { InstanceId } from '../../base/core/ids.ts';
import { SerialQueue } from '../../base/core/serial-queue.ts';
import { startPeriodic, type Periodic } from '../../base/system/periodic.ts';
import { sharedAbort } from '../../base/core/shared-abort.ts';
import { FigureMeter } from '../../base/engines/figure-meter.ts';
import type { Instances } from '../instances/instances.ts';
import type { MachineMetrics } from '../monitoring/machine-metrics.ts';
import { machineFigureSources } from './machine-figures.ts';
import { noRecords, RingFiles, type RecordedValues, type RingFile } from './ring-file.ts';
import { ServerFigures } from './server-figures.ts';
import { recordedPart, thinOut, wantedFigures } from './thin-out.ts';

export interface RecorderOptions {
  readonly instances: Instances;
  readonly machine: MachineMetrics;
  readonly stateDirectory: string;
  readonly logger: Logger;
}

/** A server, or the machine itself. */
interface Recorded {
  readonly known: Readonly<Record<string, Figure>>;
  readonly file: RingFile;
  read(signal: AbortSignal): Promise<RecordedValues>;
}

/** Records figures of all servers and of the machine every ten seconds, and keeps them for 24 hours. */
export class SeriesRecorder {
  readonly #options: RecorderOptions;
  readonly #files: RingFiles;
  readonly #recorded = new Map<string, Recorded>();
  readonly #sizes = new SerialQueue();
  readonly #ended = sharedAbort();
  readonly #unsubscribe: () => void;
  readonly #loop: Periodic;
  #lastTick = 0;
  #isFailing = false;

  private constructor(options: RecorderOptions, files: RingFiles) {
    this.#options = options;
    this.#files = files;
    this.#recorded.set(machineSeries, this.#machine());
    this.#unsubscribe = options.instances.subscribe((event) => {
      if (event.type === 'removed') this.#forget(event.instanceId);
    });
    // All agents record at the same moments, so that their figures can be compared.
    const intervalMs = (): number => recordMs - (Date.now() % recordMs);
    this.#loop = startPeriodic({ intervalMs, work: () => this.#recordAll() });
  }

  static async open(options: RecorderOptions): Promise<SeriesRecorder> {
    const names = options.instances.list().map(({ instanceId }) => instanceId);
    const files = await RingFiles.open(join(options.stateDirectory, 'series'), [machineSeries, ...names]);
    return new SeriesRecorder(options, files);
  }

  async close(): Promise<void> {
    this.#unsubscribe();
    this.#ended.abort(new Error('the agent ends'));
    await this.#loop.stop();
  }

  async read(request: SeriesRequest): Promise<readonly RecordedSeries[]> {
    const found: RecordedSeries[] = [];
    // In sequence, so that the agent can do other work in between.
    for (const of of request.of) found.push(await this.#readOne(of, request));
    return found;
  }

  async #readOne(of: string, request: SeriesRequest): Promise<RecordedSeries> {
    const nowMs = Date.now();
    this.#followAll();
    const { known = {}, file } = this.#recorded.get(of) ?? {};
    const wanted = [...wantedFigures(request, known), 'up'];
    const records = (await file?.read(recordedPart(request, nowMs), wanted)) ?? noRecords;
    return { of, ...thinOut(records, request, { known, nowMs }) };
  }

  async #recordAll(): Promise<void> {
    const tick = Math.round(Date.now() / recordMs);
    // A timer can be a little early.
    if (tick === this.#lastTick) return;
    this.#lastTick = tick;
    const { signal } = this.#ended;
    this.#followAll();
    const outcomes = await Promise.allSettled(
      [...this.#recorded.values()].map(async (recorded) => {
        const values = await recorded.read(signal);
        // An interrupted reading would look like a server that is down.
        signal.throwIfAborted();
        await recorded.file.write(tick, values);
      }),
    );
    const failure = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failure !== undefined && !this.#isFailing && !signal.aborted)
      this.#options.logger.warn({ reason: errorText(failure.reason) }, 'figures cannot be recorded');
    this.#isFailing = failure !== undefined;
  }

  /** Begins to record new servers, and leaves those that another agent supervises now. */
  #followAll(): void {
    const views = this.#options.instances.list();
    const names = new Set<string>([machineSeries, ...views.map(({ instanceId }) => instanceId)]);
    for (const name of this.#recorded.keys()) if (!names.has(name)) this.#recorded.delete(name);
    for (const view of views) this.#follow(view);
  }

  #follow({ instanceId, state }: InstanceView): void {
    if (state === 'creating' || this.#recorded.has(instanceId)) return;
    const { instances } = this.#options;
    const instance = instances.find(instanceId);
    const recorded = instance.removed ? undefined : instance.engine.exporter?.figures;
    if (recorded === undefined) return;
    const server = new ServerFigures(recorded, this.#sizes);
    const known = figures[recorded.kind];
    this.#recorded.set(instanceId, {
      known,
      file: this.#files.file(instanceId, Object.keys(known)),
      read: (signal) => server.read(instances.find(instanceId), signal),
    });
  }

  #forget(instanceId: InstanceId): void {
    const recorded = this.#recorded.get(instanceId);
    this.#recorded.delete(instanceId);
    recorded?.file.remove().catch((error: unknown) => {
      this.#options.logger.warn(
        { instance: instanceId, reason: errorText(error) },
        'the figures of a removed server are still there',
      );
    });
  }

  #machine(): Recorded {
    const { machine, instances, stateDirectory } = this.#options;
    const meter = new FigureMeter(machineFigureSources);
    return {
      known: figures.machine,
      file: this.#files.file(machineSeries, Object.keys(figures.machine)),
      read: async () => {
        const metrics = await machine.read([stateDirectory, ...instances.baseDirectories]);
        return meter.read(metrics, performance.now());
      },
    };
  }
}
