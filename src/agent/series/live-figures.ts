import type { LiveSeries } from '../../base/core/agent-protocol.ts';
import { FigureMeter } from '../../base/engines/figure-meter.ts';
import type { Instances } from '../instances/instances.ts';
import { askMetrics } from './ask-metrics.ts';
import type { RecordedValues } from './ring-file.ts';

interface Watched {
  readonly meter: FigureMeter<string>;
  /** Time of the last reading on the monotonic clock. */
  readonly at: number;
  readonly reading: Promise<RecordedValues>;
}

/** In ms; requests within this time share one reading. */
const freshMs = 900;
/** In ms; after this time a rate would say nothing about the present. */
const forgottenMs = 5000;
/** In ms; a server that hangs must not delay the figures of the others. */
const deadlineMs = 800;

/** Figures of the last second, read only for servers that somebody looks at. */
export class LiveFigures {
  readonly #instances: Instances;
  readonly #watched = new Map<string, Watched>();

  constructor(instances: Instances) {
    this.#instances = instances;
  }

  /** Without rates at the first request. Unknown names are left out. */
  async read(of: readonly string[]): Promise<readonly LiveSeries[]> {
    const now = performance.now();
    for (const [name, { at }] of this.#watched) if (now - at > forgottenMs) this.#watched.delete(name);
    const wanted = new Set(of);
    const found = this.#instances.list().filter(({ instanceId }) => wanted.has(instanceId));
    return Promise.all(
      found.map(async ({ instanceId }) => ({ of: instanceId, figures: await this.#one(instanceId, now) })),
    );
  }

  #one(id: Parameters<Instances['find']>[0], now: number): Promise<RecordedValues> {
    const known = this.#watched.get(id);
    if (known !== undefined && now - known.at < freshMs) return known.reading;
    const instance = this.#instances.find(id);
    const recorded = instance.removed ? undefined : instance.engine.exporter?.figures;
    if (recorded === undefined) return Promise.resolve({});
    const meter = known?.meter ?? new FigureMeter<string>(recorded.sources);
    const reading = askMetrics(instance, deadlineMs).then((metrics) =>
      metrics === null ? {} : meter.read(metrics, performance.now()),
    );
    this.#watched.set(id, { meter, at: now, reading });
    return reading;
  }
}
