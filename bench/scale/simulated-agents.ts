import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import Type from 'typebox';
import { Check } from 'typebox/value';
import type {
  AgentEvent,
  InstanceStanding,
  InstanceView,
  MachineStats,
  OperationView,
} from '../../src/base/core/agent-protocol.ts';
import { instanceId } from '../../src/base/core/ids.ts';
import { colonAddress } from '../../src/base/core/model.ts';
import { verifyRequest } from '../../src/base/core/trust/request-signature.ts';
import { agentPort, type Layout, type NodePlace } from './layout.ts';

const heartbeatMs = 500;
const imageMs = 15_000;
const stats: MachineStats = {
  totalMemoryMb: 65_536,
  availableMemoryMb: 8192,
  cpuCores: 32,
  cpuBusy: 0.25,
  paths: [{ path: '/srv', totalMb: 1_000_000, usedMb: 400_000, availableMb: 600_000 }],
};
const SearchOrder = Type.Object({ kind: Type.Literal('missing-images') });
const ImageOrder = Type.Object({
  kind: Type.Literal('store-image'),
  request: Type.Object({ place: Type.Object({ folder: Type.String() }) }),
});
const now = (): string => new Date().toISOString();
const line = (event: AgentEvent): string => `${JSON.stringify(event)}\n`;

function standing(layout: Layout, { node, isSource }: NodePlace): InstanceStanding {
  return {
    superReadOnly: !isSource,
    source: isSource ? null : colonAddress(layout.sourceOf(node)),
    receives: !isSource,
    applies: !isSource,
    acknowledges: !isSource,
    acknowledgements: isSource ? 1 : 0,
    acknowledgers: isSource ? 2 : 0,
    group: [],
    stalled: false,
    lingering: 0,
  };
}

function instanceView(layout: Layout, place: NodePlace, state: 'running' | 'starting'): InstanceView {
  const isRunning = state === 'running';
  return {
    instanceId: instanceId(place.instanceId),
    engine: 'mysql',
    engineVersion: '9.7.4',
    hostaddr: place.hostaddr,
    port: place.port,
    state,
    desired: 'running',
    pid: isRunning ? 100_000 + place.node : null,
    datadir: `/srv/kluster/data/${place.instanceId}`,
    logFile: `/srv/kluster/data/${place.instanceId}/error.log`,
    restarts: isRunning ? 0 : 1,
    lastExit: isRunning ? null : { at: now(), reason: 'signal SIGKILL' },
    remadeBy: null,
    labels: { cluster: String(place.cluster), shard: String(place.shardNumber) },
    cpuLimit: null,
    warnings: [],
    ...(isRunning && {
      health: { answers: true, reason: null, hearsSource: place.isSource ? null : true },
      standing: standing(layout, place),
    }),
  };
}

/** The agents of all machines in one server. The local address of a connection selects the agent. */
export class SimulatedAgents {
  readonly #layout: Layout;
  readonly #secret: string;
  readonly #storage: string;
  readonly #agents: ReadonlyMap<string, number>;
  readonly #streams = new Map<number, ServerResponse>();
  /** When each has begun, by its key. */
  readonly #images = new Map<string, number>();

  constructor(layout: Layout, secret: string, storage: string) {
    this.#layout = layout;
    this.#secret = secret;
    this.#storage = storage;
    const all = Array.from(
      { length: layout.agents },
      (_, agent) => [layout.addressOf(agent), agent] as const,
    );
    this.#agents = new Map(all);
  }

  get streams(): number {
    return this.#streams.size;
  }

  async listen(): Promise<void> {
    const server = createServer((request, response) => {
      void text(request).then(
        (body) => this.#answer(request, body, response),
        () => response.destroy(),
      );
    });
    // As in agents; Node.js would close idle connections after five seconds.
    server.keepAliveTimeout = 72_000;
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen({ port: agentPort, host: '0.0.0.0', backlog: 8192 }, resolve);
    });
  }

  /** Sends an event to all clients of the node's agent. */
  tell(place: NodePlace, state: 'running' | 'starting'): void {
    this.#streams
      .get(place.agent)
      ?.write(line({ type: 'instance', at: now(), instance: instanceView(this.#layout, place, state) }));
  }

  #answer(request: IncomingMessage, body: string, response: ServerResponse): void {
    const { localAddress = '' } = request.socket;
    const agent = this.#agents.get(localAddress);
    if (agent === undefined) {
      request.socket.destroy();
      return;
    }
    const { method = '', url = '', headers } = request;
    const target = `${localAddress}:${String(agentPort)}`;
    const signed = verifyRequest(this.#secret, { method, path: url, target, body }, headers, Date.now());
    if (!signed.ok) response.writeHead(401).end();
    else if (url === '/v1/events') this.#stream(agent, response);
    else {
      const answer = url === '/v1/stats' ? stats : this.#operation(url, body);
      response
        .writeHead(answer === null ? 404 : 200, { 'content-type': 'application/json' })
        .end(JSON.stringify(answer));
    }
  }

  /** Archives are always up to date, no image is missing, and a new one takes a fixed time. */
  #operation(url: string, body: string): OperationView | null {
    const key = /^\/v1\/operations\/([^?]+)/.exec(url)?.[1];
    if (key === undefined) return null;
    const running = { key, state: 'running', result: null, error: null } as const;
    if (key.startsWith('archive-')) {
      const facts = { gtids: '', committedAt: 0, missing: '', storedAt: Date.now(), error: '' };
      return { ...running, kind: 'archive-logs', progress: { doing: 'archiving', done: 0, total: 0, facts } };
    }
    const order: unknown = body === '' ? null : JSON.parse(body);
    if (Check(SearchOrder, order))
      return { ...running, kind: order.kind, progress: null, state: 'done', result: [] };
    if (Check(ImageOrder, order)) this.#storeManifest(order.request.place.folder, key);
    const began = this.#images.get(key) ?? Date.now();
    this.#images.set(key, began);
    const view = {
      ...running,
      kind: 'store-image',
      progress: { doing: 'storing', done: Date.now() - began, total: imageMs },
    };
    const result = { id: key, takenAt: now(), gtids: '', bytes: 1, newBytes: 1, kept: [key] };
    return view.progress.done < imageMs ? view : { ...view, state: 'done', result };
  }

  /** The manager looks for it before it records a backup. */
  #storeManifest(folder: string, image: string): void {
    const directory = join(this.#storage, folder, 'images', image);
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'manifest'), image);
  }

  #stream(agent: number, response: ServerResponse): void {
    response.writeHead(200, { 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' });
    response.socket?.setNoDelay(true);
    const instances = this.#layout
      .nodesOf(agent)
      .map((place) => instanceView(this.#layout, place, 'running'));
    for (const comp of this.#layout.comps().filter((one) => one.agent === agent)) {
      const { standing: _standing, ...view } = instanceView(
        this.#layout,
        { ...this.#layout.node(0), ...comp },
        'running',
      );
      instances.push({ ...view, engine: 'postgres', engineVersion: '15.20' });
    }
    response.write(line({ type: 'hello', at: now(), instances }));
    this.#streams.set(agent, response);
    const timer = setInterval(() => {
      response.write(line({ type: 'heartbeat', at: now(), cpuBusy: 0.25, availableMemoryMb: 8192 }));
    }, heartbeatMs);
    response.on('close', () => {
      clearInterval(timer);
      if (this.#streams.get(agent) === response) this.#streams.delete(agent);
    });
  }
}
