import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { nodesOf } from '../../../base/core/nodes-of.ts';
import type { SeriesJson } from '../../../base/core/api/rest-types.ts';
import { spelled } from '../../../base/core/parameters/forms.ts';
import { callerGone } from '../caller-gone.ts';
import { hiddenCluster, visibleTopology } from '../cluster-limits.ts';
import type { EventDirectory } from '../event-directory.ts';
import type { ServerOptions } from '../options.ts';
import { momentInQuery, momentOf } from './moment.ts';
import * as schemas from './schemas.ts';

const hourMs = 3_600_000;
const mostNodes = 200;
const names = (description: string) =>
  Type.String({ maxLength: 12_000, pattern: '^[^,]+(,[^,]+)*$', description });

const query = Type.Object({
  node: names(
    `ip:port of a node, or the address of a machine. Several, at most ${String(mostNodes)}, are separated by commas`,
  ),
  from: momentInQuery('default: one hour before `to`. Figures are kept for 24 hours'),
  to: momentInQuery('default: now'),
  figures: Type.Optional(names('such as transactions,lag; default: all')),
  points: Type.Integer({
    minimum: 1,
    maximum: 1000,
    default: 360,
    description: 'maximum number of values per figure. The highest value of a longer time is kept',
  }),
});

type Query = Type.Static<typeof query>;

const liveQuery = Type.Pick(query, ['node']);
const liveFigures = Type.Object({
  nodes: Type.Array(
    Type.Object({
      node: Type.String(),
      figures: Type.Record(Type.String(), Type.Union([Type.Number(), Type.Null()])),
    }),
  ),
});

const gap = Type.Object({
  from: Type.String({ format: 'date-time' }),
  to: Type.String({ format: 'date-time' }),
  reason: Type.Unsafe<string>({ type: 'string', enum: ['down', 'not_recorded', 'no_answer'] }),
  detail: Type.Union([Type.String(), Type.Null()]),
});

const figures = Type.Object({
  from: Type.String({ format: 'date-time' }),
  step_seconds: Type.Integer(),
  points: Type.Integer(),
  nodes: Type.Array(
    Type.Object({
      node: Type.String(),
      figures: Type.Record(Type.String(), Type.Array(Type.Union([Type.Number(), Type.Null()]))),
      gaps: Type.Array(gap),
    }),
  ),
});

/** @throws KlusterError bad_request */
function listedNodes(text: string): readonly string[] {
  const nodes = [...new Set(text.split(',').map((node) => spelled('ip:port', node)))];
  if (nodes.length <= mostNodes) return nodes;
  throw new KlusterError(
    'bad_request',
    `node names ${String(nodes.length)} addresses, but at most ${String(mostNodes)} are possible`,
  );
}

/**
 * The nodes and machines of a request.
 * @throws KlusterError bad_request; cluster_not_found for an address that the caller may not see
 */
async function requestedNodes(
  { caller, query: { node } }: FastifyRequest<{ Querystring: Pick<Query, 'node'> }>,
  events: EventDirectory,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const nodes = listedNodes(node);
  if (caller.clusters === undefined) return nodes;
  const { machines, clusters } = visibleTopology(caller, await events.topology(signal));
  const seen = new Set([...machines.map(({ hostaddr }) => hostaddr), ...nodesOf(clusters).map(colonAddress)]);
  const hidden = nodes.find((address) => !seen.has(address));
  if (hidden !== undefined) throw hiddenCluster(caller, `none of its nodes has the address ${hidden}`);
  return nodes;
}

/** `/series`: what nodes and machines did in the last 24 hours. */
export function addSeriesRoutes<Services>(
  app: FastifyInstance,
  { series, events }: ServerOptions<Services>,
): void {
  const config = { clusterTokens: true } as const;
  app.get<{ Querystring: Query }>(
    '/series',
    {
      config,
      schema: {
        tags: ['topology'],
        summary: 'Figures of nodes and machines over time, as recorded by their agents',
        querystring: query,
        response: { 200: figures, ...schemas.errorResponses },
      },
    },
    async (request, reply): Promise<SeriesJson> => {
      const { from, to, figures, points } = request.query;
      const end = to === undefined ? new Date() : momentOf('to', to);
      const begin = from === undefined ? new Date(end.getTime() - hourMs) : momentOf('from', from);
      const asked = { from: begin, to: end, points, figures: figures?.split(',') ?? [] };
      const gone = callerGone(reply);
      return series.read({ ...asked, nodes: await requestedNodes(request, events, gone) }, gone);
    },
  );
  app.get<{ Querystring: Pick<Query, 'node'> }>(
    '/series/live',
    {
      config,
      schema: {
        tags: ['topology'],
        summary: 'Figures of nodes in the last second. Rates come with the second request',
        querystring: liveQuery,
        response: { 200: liveFigures, ...schemas.errorResponses },
      },
    },
    async (request, reply) => {
      const gone = callerGone(reply);
      return series.live(await requestedNodes(request, events, gone), gone);
    },
  );
}
