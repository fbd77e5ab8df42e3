import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KlusterError, violationsError } from '../../base/core/errors/kluster-error.ts';
import type { Json } from '../../base/core/json.ts';
import { machinesOf } from '../../base/core/nodes-of.ts';
import { parseParameters } from '../../base/core/parameters/parse.ts';
import type { Topology } from '../../base/core/api/replay-topology.ts';
import type { Caller } from './access.ts';
import type { JobDefinition } from './job-types.ts';
import type { ServerOptions } from './options.ts';

/**
 * Whether a caller may see something that concerns these clusters. Null is an unknown cluster. What concerns no cluster
 * concerns the whole installation.
 */
export function maySee({ clusters }: Caller, concerned: readonly (number | null)[] | null): boolean {
  if (clusters === undefined) return true;
  if (concerned === null || concerned.length === 0) return false;
  return concerned.every((id) => id !== null && clusters.includes(id));
}

const limitOf = ({ name, clusters = [] }: Caller): string =>
  `The token ${name} is only for ${clusters.length === 1 ? 'cluster' : 'the clusters'} ${clusters.join(', ')}`;

/**
 * The answer for other clusters is the same as for those that do not exist. So a caller cannot find out which exist.
 */
export function hiddenCluster(caller: Caller, what: string): KlusterError {
  return new KlusterError('cluster_not_found', `${limitOf(caller)}, and ${what}`);
}

/**
 * Refuses tokens for certain clusters, except at routes with `clusterTokens`, which answer for these clusters only.
 * Call it after the hooks that find the caller.
 */
export function addClusterLimits(app: FastifyInstance): void {
  app.addHook('onRequest', async ({ caller, routeOptions, method, url }) => {
    if (caller.clusters === undefined || routeOptions.config.clusterTokens === true) return;
    const [path = ''] = url.split('?', 1);
    throw new KlusterError(
      'forbidden',
      `${limitOf(caller)}, but ${method} ${path} is for the whole installation`,
    );
  });
}

type Server<Services> = Pick<ServerOptions<Services>, 'clustersNamed'>;

/**
 * Whether the parameters of a request name only clusters of the caller.
 * @throws KlusterError forbidden for job types that concern the whole installation; cluster_not_found
 */
export async function requireClustersFor<Services>(
  request: FastifyRequest,
  definition: JobDefinition<Services>,
  { paras, server }: { readonly paras: Json | undefined; readonly server: Server<Services> },
): Promise<void> {
  if (request.caller.clusters === undefined) return;
  const { paras: schema } = definition.kind === 'mission' ? definition.mission : definition.job;
  const parsed = parseParameters(schema, paras);
  if (!parsed.ok) throw violationsError(parsed.violations);
  await requireParsedClusters(request, definition, { paras: parsed.value as Json, server });
}

/** The same for parameters that were parsed before. */
export async function requireParsedClusters<Services>(
  { caller }: FastifyRequest,
  definition: JobDefinition<Services>,
  { paras, server }: { readonly paras: Json; readonly server: Server<Services> },
): Promise<void> {
  if (caller.clusters === undefined) return;
  const {
    jobType,
    paras: schema,
    touches,
  } = definition.kind === 'mission' ? definition.mission : definition.job;
  if (touches === 'installation')
    throw new KlusterError(
      'forbidden',
      `${limitOf(caller)}, but ${jobType} needs a token for the whole installation`,
    );
  const concerned = await server.clustersNamed(schema, paras, touches);
  if (maySee(caller, concerned)) return;
  if (concerned.length > 0)
    throw hiddenCluster(
      caller,
      `${jobType} ${touches === 'pair' ? 'needs both clusters of a pair' : 'names another one'}`,
    );
  throw new KlusterError(
    'forbidden',
    `${limitOf(caller)}, but ${jobType} without a cluster in its parameters is for the whole installation`,
  );
}

/** The part of a topology that the caller may see: the clusters, and the machines of their nodes. */
export function visibleTopology(caller: Caller, { machines, clusters }: Topology): Topology {
  if (caller.clusters === undefined) return { machines, clusters };
  const seen = clusters.filter(({ cluster_id: id }) => maySee(caller, [id]));
  return { machines: machinesOf(seen, machines), clusters: seen };
}
