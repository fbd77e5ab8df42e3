import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import Type from 'typebox';
import type { EventListJson } from '../../../base/core/api/event-json.ts';
import type { ClusterMapJson, KnownClusterJson, TopologyJson } from '../../../base/core/api/topology-json.ts';
import { judgeCluster } from '../../../base/core/health.ts';
import { within } from '../../../base/core/timing.ts';
import { withTroubleOnly } from '../../queries/cluster-map.ts';
import { callerGone } from '../caller-gone.ts';
import { maySee, visibleTopology } from '../cluster-limits.ts';
import type { EventNews } from '../event-directory.ts';
import type { ServerOptions } from '../options.ts';
import { logFailure } from '../request-log.ts';
import { streamEvents, type OpenStreams, type ServerSentEvent } from './event-stream.ts';
import { momentInQuery, momentOf } from './moment.ts';
import { restError } from './problem.ts';
import { errorResponses as errors } from './schemas.ts';
import { clusterInRoute } from '../typed-input.ts';

const tags = ['events'];
const eventNumber = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const clusterFilter = Type.Optional(clusterInRoute('only events of this cluster'));

const streamQuery = Type.Object({
  after: Type.Optional(eventNumber),
  cluster: clusterFilter,
});

const listQuery = Type.Object({
  limit: Type.Integer({ minimum: 1, maximum: 1000, default: 100 }),
  before: Type.Optional(eventNumber),
  cluster: clusterFilter,
  types: Type.Optional(
    Type.String({ maxLength: 100, pattern: '^[a-z]+(,[a-z]+)*$', description: 'e.g. shard,machine,job' }),
  ),
});

const topologyQuery = Type.Object({
  cluster: Type.Optional(clusterInRoute('only this cluster')),
  detail: Type.Unsafe<'all' | 'trouble'>({
    type: 'string',
    enum: ['all', 'trouble'],
    default: 'all',
    description: 'trouble: only shards and compute nodes with problems',
  }),
  whole: Type.Optional(clusterInRoute('with detail=trouble: everything of this cluster nevertheless')),
  at: momentInQuery('the state at this moment, such as 2026-12-23T14:02:11Z; default: now'),
});

const anyEvent = Type.Object(
  { sequence: eventNumber, at: Type.String({ format: 'date-time' }), type: Type.String() },
  { additionalProperties: true },
);

type StreamQuery = Type.Static<typeof streamQuery>;
type ListQuery = Type.Static<typeof listQuery>;

/** In ms; heartbeat of silent streams. Clients use it to detect a lost connection soon. */
const beatMs = 2000;

function lastSeen(request: FastifyRequest<{ Querystring: StreamQuery }>): number | undefined {
  const header = request.headers['last-event-id'];
  return typeof header === 'string' && /^\d{1,15}$/.test(header) ? Number(header) : request.query.after;
}

/** Whether an event of these clusters is sent. */
type IsWanted = (clusters: readonly (number | null)[]) => boolean;

const wantedBy =
  ({ caller, query: { cluster } }: FastifyRequest<{ Querystring: StreamQuery }>): IsWanted =>
  (concerned) =>
    (cluster === undefined || concerned.includes(cluster)) && maySee(caller, concerned);

/** Converts events to server-sent events, without those of other clusters. */
function framed(news: EventNews, isWanted: IsWanted): readonly ServerSentEvent[] {
  if (news.kind === 'look') {
    const clusters = news.clusters.filter((id) => isWanted([id]));
    return clusters.length === 0 ? [] : [{ event: 'look', data: JSON.stringify({ clusters }) }];
  }
  const { event } = news;
  const others = 'clusters' in event ? event.clusters : undefined;
  if (!isWanted([event.cluster_id, ...(others ?? [])])) return [];
  return [{ id: event.sequence, event: event.type, data: JSON.stringify(event) }];
}

const beat: ServerSentEvent = { event: 'beat', data: '{}' };

/** Adds a heartbeat whenever there is no event for a while. */
async function* withBeats(
  events: AsyncIterable<EventNews>,
  isWanted: IsWanted,
): AsyncGenerator<ServerSentEvent> {
  const iterator = events[Symbol.asyncIterator]();
  let next = iterator.next();
  yield beat;
  for (;;) {
    const outcome = await within(beatMs, next);
    if (outcome === 'late') {
      yield beat;
      continue;
    }
    if (outcome.done === true) return;
    yield* framed(outcome.value, isWanted);
    next = iterator.next();
  }
}

/** The wanted clusters with their health. */
const judged = (
  clusters: readonly KnownClusterJson[],
  { cluster, detail, whole }: Type.Static<typeof topologyQuery>,
): readonly ClusterMapJson[] =>
  clusters
    .filter(({ cluster_id: id }) => cluster === undefined || id === cluster)
    .map(judgeCluster)
    .map((map) => (detail === 'all' || map.cluster_id === whole ? map : withTroubleOnly(map)));

/** `/events`, `/events/history`, `/topology`: events and current state of the installation. */
export function addEventRoutes<Services>(
  app: FastifyInstance,
  { server, streams }: { readonly server: ServerOptions<Services>; readonly streams: OpenStreams },
): void {
  const { events } = server;
  const config = { clusterTokens: true } as const;
  app.get<{ Querystring: StreamQuery }>(
    '/events',
    {
      config,
      schema: {
        tags,
        summary: 'All events of the installation, as server-sent events',
        description:
          'Continues after Last-Event-ID or after the number in `after`. Without these, it starts with the next event.',
        querystring: streamQuery,
      },
    },
    async (request, reply): Promise<FastifyReply> => {
      const after = lastSeen(request) ?? (await events.newest(callerGone(reply)));
      reply.hijack();
      try {
        const signal = streams.signalFor(request, reply.raw);
        await streamEvents(reply.raw, withBeats(events.follow(after, signal), wantedBy(request)), signal);
      } catch (thrown) {
        logFailure(request, restError(thrown));
      }
      return reply;
    },
  );
  app.get<{ Querystring: ListQuery }>(
    '/events/history',
    {
      config,
      schema: {
        tags,
        summary: 'What happened, newest first',
        querystring: listQuery,
        response: { 200: Type.Object({ events: Type.Array(anyEvent) }), ...errors },
      },
    },
    async (request, reply): Promise<EventListJson> => {
      const { types, ...page } = request.query;
      const { clusters } = request.caller;
      const filter = {
        ...page,
        ...(types !== undefined && { types: types.split(',') }),
        ...(clusters !== undefined && { clusters }),
      };
      return { events: await events.list(filter, callerGone(reply)) };
    },
  );
  app.get<{ Querystring: Type.Static<typeof topologyQuery> }>(
    '/topology',
    {
      config,
      schema: {
        tags,
        summary:
          'All machines and clusters, as known to the manager now or at an earlier moment. It asks no other server, so it answers at once',
        querystring: topologyQuery,
        response: { 200: Type.Object({}, { additionalProperties: true }), ...errors },
      },
    },
    async (request, reply): Promise<TopologyJson> => {
      const gone = callerGone(reply);
      // Read before the state. The state may already include later events, but no earlier event can be
      // missing in it.
      const sequence = await events.newest(gone);
      const { at } = request.query;
      const known = await (at === undefined
        ? events.topology(gone)
        : events.topologyAt(momentOf('at', at), gone));
      const { machines, clusters } = visibleTopology(request.caller, known);
      return { sequence, machines, clusters: judged(clusters, request.query) };
    },
  );
}
