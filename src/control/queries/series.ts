import type { RecordedSeries, SeriesRequest } from '../../base/core/agent-protocol.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { figures as knownFigures, recordMs } from '../../base/core/figures.ts';
import type { LiveFiguresJson, NodeSeriesJson, SeriesJson } from '../../base/core/api/rest-types.ts';
import type { Services } from '../jobs/services.ts';
import { SeriesPlaces, type SeriesPlace } from './series-places.ts';

export interface SeriesQuery {
  /** `ip:port` of nodes, and addresses of machines. */
  readonly nodes: readonly string[];
  readonly from: Date;
  readonly to: Date;
  /** Maximum number of values per figure. */
  readonly points: number;
  /** Empty: all. */
  readonly figures: readonly string[];
}

type Needed = Pick<Services, 'catalog' | 'agents' | 'liveness'>;
type Grid = Pick<SeriesRequest, 'from' | 'stepMs' | 'points'>;

/** In ms; for all agents together. */
const deadlineMs = 3000;
/** In ms; for a machine that is known to be offline. It may be back. */
const offlineDeadlineMs = 500;
/** In ms; consoles ask once a second. */
const liveDeadlineMs = 1500;

/** Reads figures of nodes and machines from their agents. */
export class SeriesReader {
  readonly #services: Needed;
  readonly #places: SeriesPlaces;

  constructor(services: Needed) {
    this.#services = services;
    this.#places = new SeriesPlaces(services);
  }

  /**
   * The recorded figures. If a machine does not answer, its whole time is a gap.
   * @throws KlusterError instance_address_unknown, bad_request
   */
  async read(query: SeriesQuery, signal: AbortSignal): Promise<SeriesJson> {
    checkFigures(query.figures);
    const grid = gridOf(query);
    const request = { ...grid, figures: query.figures };
    const found = await this.#ofEachMachine(query.nodes, signal, (places) =>
      askAgent(this.#services, places, request, signal),
    );
    const byNode = new Map(found.map((series) => [series.node, series]));
    return {
      from: timeText(grid.from),
      step_seconds: grid.stepMs / 1000,
      points: grid.points,
      nodes: query.nodes.flatMap((node) => byNode.get(node) ?? []),
    };
  }

  /**
   * The figures of the last second. Nodes that do not answer have none.
   * @throws KlusterError instance_address_unknown
   */
  async live(nodes: readonly string[], signal: AbortSignal): Promise<LiveFiguresJson> {
    return {
      nodes: await this.#ofEachMachine(nodes, signal, (places) => askLive(this.#services, places, signal)),
    };
  }

  /** Asks the agents of all machines in parallel. */
  async #ofEachMachine<Found>(
    nodes: readonly string[],
    signal: AbortSignal,
    ask: (places: readonly SeriesPlace[]) => Promise<readonly Found[]>,
  ): Promise<readonly Found[]> {
    const places = await this.#places.find(nodes, signal);
    const groups = [...Map.groupBy(places, ({ agent }) => agent.hostaddr).values()];
    return (await Promise.all(groups.map(ask))).flat();
  }
}

const timeText = (ms: number): string => new Date(ms).toISOString();

function checkFigures(names: readonly string[]): void {
  const known = new Set(Object.values(knownFigures).flatMap((some) => Object.keys(some)));
  const unknown = names.find((name) => !known.has(name));
  if (unknown === undefined) return;
  const message = `There is no figure ${JSON.stringify(unknown)}; there are: ${[...known].join(', ')}`;
  throw new KlusterError('bad_request', message);
}

/**
 * The points begin at multiples of their length. So a later request for the same length of time has the same
 * points, and charts do not flicker.
 */
function gridOf({ from, to, points }: SeriesQuery): Grid {
  const lengthMs = to.getTime() - from.getTime();
  if (!(lengthMs > 0)) {
    const times = `from ${from.toISOString()} to ${to.toISOString()}`;
    throw new KlusterError('bad_request', `The time must begin before its end, got ${times}`);
  }
  const stepMs = Math.ceil(lengthMs / points / recordMs) * recordMs;
  const first = Math.floor(from.getTime() / stepMs) * stepMs;
  return { from: first, stepMs, points: Math.ceil((to.getTime() - first) / stepMs) };
}

async function askAgent(
  { agents, liveness }: Needed,
  places: readonly SeriesPlace[],
  request: Omit<SeriesRequest, 'of'>,
  signal: AbortSignal,
): Promise<readonly NodeSeriesJson[]> {
  const [first] = places;
  if (first === undefined) return [];
  const isSilent = liveness.isSilent(first.agent.hostaddr);
  try {
    const found = await agents
      .of(first.agent)
      .series(
        { ...request, of: places.map(({ of }) => of) },
        { signal, deadlineMs: isSilent ? offlineDeadlineMs : deadlineMs },
      );
    const byName = new Map(found.map((series) => [series.of, series]));
    return places.map(({ node, of }) => nodeSeries(node, byName.get(of)));
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    const gap = {
      from: timeText(request.from),
      to: timeText(request.from + request.points * request.stepMs),
      reason: 'no_answer',
      detail: error.message,
    } as const;
    return places.map(({ node }) => ({ node, figures: {}, gaps: [gap] }));
  }
}

async function askLive(
  { agents, liveness }: Needed,
  places: readonly SeriesPlace[],
  signal: AbortSignal,
): Promise<LiveFiguresJson['nodes']> {
  const [first] = places;
  if (first === undefined || !liveness.isOnline(first.agent.hostaddr)) return [];
  const of = places.map((place) => place.of);
  const found = await agents
    .of(first.agent)
    .liveSeries(of, { signal, deadlineMs: liveDeadlineMs })
    .catch((error: unknown) => {
      signal.throwIfAborted();
      // The map already shows that the machine does not answer.
      if (error instanceof KlusterError) return [];
      throw error;
    });
  const byName = new Map(found.map((series) => [series.of, series.figures]));
  return places.map((place) => ({ node: place.node, figures: byName.get(place.of) ?? {} }));
}

function nodeSeries(node: string, series: RecordedSeries | undefined): NodeSeriesJson {
  const { figures = {}, gaps = [] } = series ?? {};
  return {
    node,
    figures,
    gaps: gaps.map(({ from, to, reason }) => ({
      from: timeText(from),
      to: timeText(to),
      reason,
      detail: null,
    })),
  };
}
