import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import type { FailoverListJson, StatusJson } from '../../../base/core/api/rest-types.ts';
import { urlHost } from '../../../base/core/url-host.ts';
import { callerGone } from '../caller-gone.ts';
import { hiddenCluster, maySee } from '../cluster-limits.ts';
import type { ServerOptions } from '../options.ts';
import * as schemas from './schemas.ts';
import { clusterInRoute } from '../typed-input.ts';

const tags = ['topology'];
const errors = schemas.errorResponses;
const nameParams = Type.Object({
  name: Type.String({
    maxLength: 255,
    description: 'id, name or unique nick name of a cluster',
  }),
});

const failoverQuery = Type.Object({ cluster: clusterInRoute('the cluster') });

/** `/machines`, `/clusters`, `/status`: the objects of the installation and their state. */
export function addTopologyRoutes<Services>(app: FastifyInstance, server: ServerOptions<Services>): void {
  const { topology, leadership, config } = server;
  const scheme = config.certificate === undefined ? 'http' : 'https';
  addVersionRoute(app, server);
  addManagersRoute(app, server);
  app.get(
    '/machines',
    {
      config: { clusterTokens: true },
      schema: {
        tags,
        summary: 'List the machines',
        response: { 200: Type.Object({ machines: Type.Array(schemas.machine) }), ...errors },
      },
    },
    async ({ caller }, reply) => ({ machines: await topology.machines(callerGone(reply), caller.clusters) }),
  );
  app.get(
    '/clusters',
    {
      config: { clusterTokens: true },
      schema: {
        tags,
        summary: 'List the clusters with their nodes',
        response: { 200: Type.Object({ clusters: Type.Array(schemas.cluster) }), ...errors },
      },
    },
    async ({ caller }, reply) => ({ clusters: await topology.clusters(callerGone(reply), caller.clusters) }),
  );
  app.get<{ Params: Type.Static<typeof nameParams> }>(
    '/clusters/:name',
    {
      config: { clusterTokens: true },
      schema: {
        tags,
        summary: 'One cluster',
        params: nameParams,
        response: { 200: schemas.cluster, ...errors },
      },
    },
    (request, reply) => topology.cluster(request.params.name, callerGone(reply), request.caller.clusters),
  );
  app.get<{ Querystring: Type.Static<typeof failoverQuery> }>(
    '/failovers',
    {
      config: { clusterTokens: true },
      schema: {
        tags,
        summary: 'The failovers of a cluster with their steps, newest first',
        querystring: failoverQuery,
        response: { 200: Type.Object({ failovers: Type.Array(schemas.failover) }), ...errors },
      },
    },
    async ({ caller, query: { cluster } }, reply): Promise<FailoverListJson> => {
      if (!maySee(caller, [cluster])) throw hiddenCluster(caller, `cluster is ${String(cluster)}`);
      return { failovers: await topology.failovers(cluster, callerGone(reply)) };
    },
  );
  app.get(
    '/status',
    {
      config: { clusterTokens: true },
      schema: {
        tags,
        summary: 'The manager, metadata servers, machines and clusters, with their processes',
        response: { 200: schemas.status, ...errors },
      },
    },
    async (request, reply): Promise<StatusJson> => {
      const status = await topology.status(callerGone(reply), request.caller.clusters);
      const leader = status.managers.find(({ role }) => role === 'source');
      // With several managers, another one may have forwarded the request.
      const at =
        status.managers.length > 1 && leader !== undefined
          ? `${urlHost(leader.hostaddr)}:${String(leader.port)}`
          : request.host;
      const manager = { url: `${scheme}://${at}`, pid: process.pid, leader: leadership.isLeader() };
      return { manager, ...status };
    },
  );
}

function addVersionRoute<Services>(
  app: FastifyInstance,
  { topology }: Pick<ServerOptions<Services>, 'topology'>,
): void {
  app.get(
    '/versions',
    {
      schema: {
        tags,
        summary: 'The versions of Kluster and of the database servers on each machine',
        response: { 200: schemas.versions, ...errors },
      },
    },
    (_request, reply) => topology.versions(callerGone(reply)),
  );
}

function addManagersRoute<Services>(
  app: FastifyInstance,
  { topology }: Pick<ServerOptions<Services>, 'topology'>,
): void {
  app.get(
    '/managers',
    {
      config: { clusterTokens: true },
      schema: {
        tags,
        summary: 'The managers and the metadata servers, and how many of their machines may fail',
        response: { 200: schemas.managers, ...errors },
      },
    },
    (_request, reply) => topology.managers(callerGone(reply)),
  );
}
