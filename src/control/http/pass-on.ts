import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { IncomingMessage } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { consolePath } from './console.ts';
import { readBody } from './emit/envelope.ts';
import { healthPath } from './health.ts';
import type { Leadership, OtherManagers } from './leadership.ts';
import { logFailure } from './request-log.ts';
import { restError } from './rest/problem.ts';

/** Each manager answers these paths itself. */
const ownPaths = new Set([healthPath, '/metrics']);
/** Headers for a single connection (RFC 9110, 7.6.1), or for this manager only. */
const leftOut = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'te',
  // Node.js throws when it sends it without the encoding `chunked`.
  'trailer',
  'transfer-encoding',
  'upgrade',
  'expect',
  'content-length',
  'authorization',
]);
const refusalHeader = 'x-kluster-not-leader';

/**
 * A follower forwards requests to the leader unchanged, because clients of the API do not follow redirects.
 */
export function addPassingOn(
  app: FastifyInstance,
  { leadership, others }: { readonly leadership: Leadership; readonly others: OtherManagers },
): void {
  app.addHook('onRequest', async (request, reply) => {
    const { url = '' } = request.routeOptions;
    if (!others.exist || leadership.isLeader() || ownPaths.has(url) || url.startsWith(consolePath)) return;
    // A request is forwarded only once. Otherwise managers with different views of the leader could forward
    // it forever. The first manager tries again.
    if (others.callerOf(request.raw) !== undefined)
      return reply.code(503).header(refusalHeader, 'true').send();
    await passOn(request, reply, others);
  });
}

async function passOn(request: FastifyRequest, reply: FastifyReply, others: OtherManagers): Promise<void> {
  const content = await readBody(request.raw);
  const gone = new AbortController();
  reply.raw.once('close', () => gone.abort(new Error('the client has left')));
  const { method, headers } = request;
  const answer = await others
    .ask(
      {
        method,
        path: request.url,
        headers: passedHeaders(request),
        content,
        isRepeatable: method === 'GET' || method === 'HEAD' || headers['idempotency-key'] !== undefined,
        caller: { ...request.caller, from: request.ip },
      },
      { wasRefused: (head) => head.headers[refusalHeader] !== undefined, signal: gone.signal },
    )
    .catch((error: unknown) => {
      reply.header('retry-after', '1');
      throw error;
    });
  reply.hijack();
  reply.raw.writeHead(answer.statusCode ?? 502, answer.statusMessage, answeredHeaders(answer));
  reply.raw.flushHeaders();
  await pipeline(answer, reply.raw).catch((error: unknown) => {
    // After an interruption, the client requests the stream again from its last event on, from any manager.
    if (!gone.signal.aborted) logFailure(request, restError(error));
    reply.raw.destroy();
  });
}

function passedHeaders({ headers }: FastifyRequest): Record<string, string | readonly string[]> {
  const passed: Record<string, string | readonly string[]> = {};
  for (const [name, value] of Object.entries(headers)) {
    if (value !== undefined && !leftOut.has(name)) passed[name] = value;
  }
  return passed;
}

/** Raw headers are a list with alternating names and values. */
function answeredHeaders({ rawHeaders }: IncomingMessage): string[] {
  const kept: string[] = [];
  for (let index = 0; index < rawHeaders.length; index += 2) {
    const [name = '', value = ''] = rawHeaders.slice(index, index + 2);
    const ofConnection = ['connection', 'keep-alive', 'transfer-encoding'].includes(name.toLowerCase());
    if (!ofConnection) kept.push(name, value);
  }
  return kept;
}
