import { machineSeries } from '../../base/core/agent-protocol.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { colonAddress, type AgentPlace } from '../../base/core/model.ts';
import type { Services } from '../jobs/services.ts';

/** The agent that has the figures of a node or machine, and their name there. */
export interface SeriesPlace {
  readonly node: string;
  readonly agent: AgentPlace;
  readonly of: string;
}

type Known = ReadonlyMap<string, SeriesPlace>;

/** In ms. Consoles ask once a second, and an installation can have thousands of nodes. */
const freshMs = 30_000;

/** Finds the agents that have the figures of nodes and machines. */
export class SeriesPlaces {
  readonly #services: Pick<Services, 'catalog'>;
  #known: Known = new Map();
  #readAt = Number.NEGATIVE_INFINITY;

  constructor(services: Pick<Services, 'catalog'>) {
    this.#services = services;
  }

  /** @throws KlusterError instance_address_unknown */
  async find(nodes: readonly string[], signal: AbortSignal): Promise<readonly SeriesPlace[]> {
    const isFresh = performance.now() < this.#readAt + freshMs;
    if (!isFresh || nodes.some((node) => !this.#known.has(node))) {
      this.#known = await this.#read(signal);
      this.#readAt = performance.now();
    }
    return nodes.map((node) => {
      const place = this.#known.get(node);
      if (place !== undefined) return place;
      throw new KlusterError(
        'instance_address_unknown',
        `no machine, and no node of a cluster has the address ${node}`,
      );
    });
  }

  async #read(signal: AbortSignal): Promise<Known> {
    const { catalog } = this.#services;
    const { nodes, machines } = await catalog.database.read(
      async (sql) => ({
        nodes: [...(await catalog.storageNodes.list(sql)), ...(await catalog.computeNodes.list(sql))],
        machines: await catalog.machines.list(sql),
      }),
      signal,
    );
    const places: readonly SeriesPlace[] = [
      ...machines.map((agent) => ({ node: agent.hostaddr, agent, of: machineSeries })),
      ...nodes.map((agent) => ({ node: colonAddress(agent), agent, of: agent.instanceId })),
    ];
    return new Map(places.map((place) => [place.node, place]));
  }
}
