import type { AgentClient } from '../../../base/client/agent.ts';
import type { MachineFiles } from '../../../base/core/diagnostics/machine-files.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { AgentPlace } from '../../../base/core/model.ts';
import { nodesOf } from '../../../base/core/nodes-of.ts';
import { eachAtOnce } from '../../../base/core/worker-pool.ts';
import type { ServerOptions } from '../../http/options.ts';
import { jobJson } from '../../http/rest/job-json.ts';
import type { ImmediateJob } from '../../jobs/immediate.ts';
import type { Services } from '../../jobs/services.ts';
import type { Home } from '../home.ts';
import { collectFiles, filesOfHome } from './collect-files.ts';
import { collectHistory, isRecent } from './collect-history.ts';
import { diagnosticsArchive, type Collection } from './collection.ts';
import { hideKnownSecrets } from './known-secrets.ts';
import { scopeOf, type Scope } from './scope.ts';

/** Adds what a feature knows about one cluster to the archive. */
export type ClusterCollector = (
  collection: Collection,
  subject: { readonly services: Services; readonly cluster: NonNullable<Scope['cluster']> },
  scope: Scope,
) => Promise<void>;

interface Sources extends Pick<ServerOptions<Services>, 'services' | 'topology' | 'events' | 'jobs'> {
  readonly doctor: ImmediateJob<Services>;
  readonly collectors: readonly ClusterCollector[];
  readonly home: Home;
  /** Of this manager's machine. */
  readonly hostaddr: string;
}

/** Each has at most one file in memory. */
const machinesAtOnce = 4;
const clustersAtOnce = 4;
const mostJobs = 200;
/** The newest jobs that are not done get their logs too. */
const mostJobLogs = 20;
/** In ms; the doctor also reads tables. */
const doctorMs = 60_000;

async function collectJobs(collection: Collection, { jobs }: Sources, scope: Scope): Promise<void> {
  const query = { limit: mostJobs, ...(scope.cluster && { cluster: scope.cluster.id }) };
  const all = await collection.attempt('jobs.json', () => jobs.list(query));
  if (all === undefined) return;
  const recent = all.filter(({ endedAt }) => isRecent(endedAt?.toISOString() ?? null, scope));
  // Parameters, results and attachments can have statements, values of settings and rows.
  const shown = recent
    .map((view) => jobJson(view, null))
    .map(({ steps, ...job }) => ({
      ...job,
      paras: Object.fromEntries(
        Object.entries(job.paras).filter(([name]) => /(?:^|_)(?:id|hostaddr|port|ha_mode)$/.test(name)),
      ),
      prepared: undefined,
      plan: undefined,
      steps: steps.map((step) => ({ ...step, output: undefined })),
    }));
  await collection.addJson('jobs.json', shown);
  for (const { id } of recent.filter(({ status }) => status !== 'done').slice(0, mostJobLogs))
    await collection.ask(`jobs/${String(id)}.json`, () => jobs.log(id));
}

async function collectFindings(collection: Collection, sources: Sources, scope: Scope): Promise<void> {
  const { services, topology, events, doctor, collectors } = sources;
  const id = scope.cluster?.id;
  const only = id === undefined ? undefined : [id];
  const collectClusters = async (): Promise<void> => {
    const all = await collection.attempt('clusters/', (signal) =>
      services.catalog.database.read((sql) => services.catalog.clusters.list(sql), signal),
    );
    const chosen = (all ?? []).filter((cluster) => id === undefined || cluster.id === id);
    await eachAtOnce(chosen, clustersAtOnce, async (cluster) => {
      await collection.ask(`clusters/${cluster.name}/failovers.json`, (signal) =>
        topology.failovers(cluster.id, signal),
      );
      for (const collect of collectors) await collect(collection, { services, cluster }, scope);
    });
  };
  await Promise.all([
    collection.ask('versions.json', (signal) => topology.versions(signal)),
    collection.ask('status.json', (signal) => topology.status(signal, only)),
    collection.ask('topology.json', async (signal) => {
      const { machines, clusters } = await events.topology(signal);
      return {
        machines,
        clusters: clusters.filter((cluster) => id === undefined || cluster.cluster_id === id),
      };
    }),
    collection.ask(
      'doctor.json',
      (signal) => doctor.answer(services, id === undefined ? {} : { cluster_id: id }, signal),
      doctorMs,
    ),
    collectJobs(collection, sources, scope),
    collectHistory(collection, () => services.catalog, scope),
    collectClusters(),
  ]);
}

/** With one cluster: the machines of its nodes, of the managers and of the metadata servers. */
async function agentsOf(
  { services, topology }: Sources,
  { cluster }: Scope,
  signal: AbortSignal,
): Promise<readonly AgentPlace[]> {
  const { catalog } = services;
  // An agent can run on a host that is no machine yet, and a machine's agent may never have registered.
  const known = await catalog.database.read(
    async (sql) => [...(await catalog.agents.list(sql)), ...(await catalog.machines.list(sql))],
    signal,
  );
  const all = [...new Map<string, AgentPlace>(known.map((place) => [place.hostaddr, place])).values()];
  if (cluster === undefined) return all;
  const { clusters, managers, metadata } = await topology.status(signal, [cluster.id]);
  const hosts = new Set(
    [...nodesOf(clusters), ...managers, ...metadata.nodes].map(({ hostaddr }) => hostaddr),
  );
  return all.filter(({ hostaddr }) => hosts.has(hostaddr));
}

const filesOfAgent = (agent: AgentClient): MachineFiles => ({
  list: (signal) =>
    agent.diagnosticFiles(signal && { signal }).catch((error: unknown) => {
      if (!(error instanceof KlusterError) || error.kind !== 'bad_request') throw error;
      throw new KlusterError(
        'bad_request',
        'its agent is of an earlier version; run `kluster upgrade` there',
      );
    }),
  read: (request, signal) => agent.diagnosticFile(request, signal && { signal }),
});

async function collectMachines(collection: Collection, sources: Sources, scope: Scope): Promise<void> {
  const { services, home, hostaddr: own } = sources;
  // First, because it needs neither the metadata database nor an agent.
  await collectFiles(collection, { hostaddr: own, files: filesOfHome(home) }, scope);
  const places = await collection.attempt('the other machines', (signal) => agentsOf(sources, scope, signal));
  await eachAtOnce(places ?? [], machinesAtOnce, async (place) => {
    const { hostaddr } = place;
    const agent = services.agents.of(place);
    const what = hostaddr === own ? `machines/${hostaddr}/agent.json` : `the files of machines/${hostaddr}`;
    const about = await collection.attempt(what, (signal) => agent.about({ signal }));
    if (about === undefined) return;
    await collectFiles(collection, { hostaddr, files: filesOfAgent(agent) }, scope);
    await collection.ask(`machines/${hostaddr}/agent.json`, async (signal) => ({
      about,
      load: await agent.stats({ signal }),
      instances: (await agent.instances({ signal })).filter(
        ({ labels }) =>
          scope.cluster === undefined ||
          labels['role'] === 'metadata' ||
          labels['cluster'] === scope.cluster.name,
      ),
    }));
  });
}

/** Archives of the whole installation, or of one cluster. */
export function managerDiagnostics(sources: Sources): NonNullable<ServerOptions<Services>['diagnostics']> {
  const catalog = () => sources.services.catalog;
  return async (request) => {
    const scope = await scopeOf(request, catalog);
    return diagnosticsArchive('manager', scope, async (collection) => {
      await hideKnownSecrets(collection, sources.home, catalog);
      await Promise.all([
        collectFindings(collection, sources, scope),
        collectMachines(collection, sources, scope),
      ]);
    });
  };
}
