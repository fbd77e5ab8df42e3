import { TLSSocket } from 'node:tls';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import Value from 'typebox/value';
import {
  fromReport,
  KlusterError,
  toKlusterError,
  type ReportedError,
} from '../../base/core/errors/kluster-error.ts';
import { isJsonObject, type JsonObject } from '../../base/core/json.ts';
import { record } from './audited.ts';
import { callerGone } from './caller-gone.ts';
import type { AuditLog, PairCalls } from './options.ts';
import { logFailure } from './request-log.ts';
import { CallEnvelope, peerCallPath, type PeerCall } from '../../base/core/pairs/peer.ts';

/** In ms. A side repeats a call until its work is done, and that is one change. */
const repetitionMs = 60_000;

/** The numbers and switches of a request. Its texts can be secrets. */
function figuresIn(request: unknown): JsonObject {
  const members = Object.entries(isJsonObject(request) ? request : {});
  return Object.fromEntries(
    members.filter(([, value]) => typeof value === 'number' || typeof value === 'boolean'),
  );
}

/** The route for the other sides of pairs. The secret in a call stands in place of a token. */
export function addPeerCalls(app: FastifyInstance, pairs: PairCalls, audit: AuditLog): void {
  /** The last change, by cluster and call. */
  const latest = new Map<string, { readonly text: string; readonly at: number }>();

  async function recordChange(
    request: FastifyRequest,
    envelope: CallEnvelope,
    action: string,
    error: ReportedError | null,
  ): Promise<void> {
    const { cluster, pair, request: asked } = envelope;
    const key = `${String(cluster)} ${action}`;
    const [before, now] = [
      latest.get(key),
      { text: JSON.stringify([pair, asked, error?.kind]), at: performance.now() },
    ];
    latest.set(key, now);
    if (before?.text === now.text && now.at - before.at < repetitionMs) return;
    const paras = { ...figuresIn(asked), cluster_id: cluster };
    await record({ request, audit }, { action, paras }, { job: null, error });
  }

  app.post(peerCallPath, { config: { public: true }, schema: { hide: true } }, async (request, reply) => {
    const { body } = request;
    if (!(request.raw.socket instanceof TLSSocket))
      throw new KlusterError('tls_required', 'The sides of a pair talk only through TLS');
    if (!Value.Check(CallEnvelope, body))
      throw new KlusterError('bad_request', 'The body is no call of a side of a pair');
    const admitted: PeerCall[] = [];
    const ended = async (error: ReportedError | null): Promise<void> => {
      const [call] = admitted;
      // Everybody can send what is not admitted.
      if (call === undefined && error !== null) logFailure(request, fromReport(error));
      if (call === undefined || call.change === null) return;
      request.caller = { name: 'the other site', role: 'operator', clusters: [body.cluster] };
      await recordChange(request, body, call.change, error);
    };
    const answer = await pairs
      .answer(body, callerGone(reply), (call) => admitted.push(call))
      .catch(async (error: unknown) => {
        await ended(toKlusterError(error));
        throw error;
      });
    await ended('error' in answer ? answer.error : null);
    return answer;
  });
}
