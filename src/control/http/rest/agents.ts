import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { sealReaders, type MetricReaders } from '../../../base/core/trust/metric-readers.ts';
import { machineKey } from '../../../base/core/trust/machine-keys.ts';
import { verifyRequest } from '../../../base/core/trust/request-signature.ts';
import { digestOf } from '../access.ts';
import { requireLeader } from '../leadership.ts';
import type { ServerOptions } from '../options.ts';
import { agentRegistration, errorResponses } from './schemas.ts';

/** Nonces of accepted requests, kept until the requests are too old to be accepted again. */
class SeenNonces {
  private readonly expiry = new Map<string, number>();

  /** Returns false if the nonce was used before. */
  add(nonce: string, expiresAt: number, now: number): boolean {
    for (const [seen, until] of this.expiry) {
      if (until < now) this.expiry.delete(seen);
    }
    if (this.expiry.has(nonce)) return false;
    this.expiry.set(nonce, expiresAt);
    return true;
  }
}

const registeredAgent = Type.Object({
  registered: Type.Literal(true),
  sealed_readers: Type.String({ description: 'who may read the metrics of the agent; agents can open it' }),
});

/** Tokens for the whole installation can read metrics, whatever their role. */
async function metricReaders<Services>({ config, tokens }: ServerOptions<Services>): Promise<MetricReaders> {
  const { auth, tokens: configured = [] } = config.access;
  const now = new Date();
  const valid = (await tokens.list()).filter(
    ({ expiresAt, clusters }) => clusters === null && (expiresAt === null || expiresAt > now),
  );
  return {
    everybody: auth === 'none',
    local: configured.length === 0,
    tokens: [
      ...configured.map((token) => digestOf(token).toString('hex')),
      ...valid.map(({ sha256 }) => sha256),
    ],
  };
}

type AgentRequest = FastifyRequest<{ Body: Type.Static<typeof agentRegistration> }>;

/** `/agents`: an agent tells where it is. Signed with the key of its machine, in place of a token. */
export function addAgentRoutes<Services>(app: FastifyInstance, server: ServerOptions<Services>): void {
  const { agents, leadership } = server;
  const nonces = new SeenNonces();
  const verify = (request: AgentRequest): void => {
    const now = Date.now();
    const signed = {
      method: request.method,
      path: request.url,
      target: request.host,
      body: request.rawBody ?? '',
    };
    // An agent can speak for its own machine only.
    const key = machineKey(agents.secret(), request.body.hostaddr);
    const verification = verifyRequest(key, signed, request.headers, now);
    if (!verification.ok) {
      throw new KlusterError('unauthorized', `The agent's request is not accepted: ${verification.reason}`);
    }
    if (!nonces.add(verification.nonce, verification.expiresAt, now)) {
      throw new KlusterError('unauthorized', "The agent's request is not accepted: it was sent before");
    }
  };
  app.post<{ Body: Type.Static<typeof agentRegistration> }>(
    '/agents',
    {
      config: { public: true, plainHttp: true },
      schema: {
        tags: ['agents'],
        summary: 'An agent registers its address; signed with the key of its machine',
        security: [],
        body: agentRegistration,
        response: { 200: registeredAgent, ...errorResponses },
      },
    },
    async (request) => {
      verify(request);
      requireLeader(leadership, 'register an agent');
      await agents.register(request.body);
      const key = machineKey(agents.secret(), request.body.hostaddr);
      return { registered: true, sealed_readers: sealReaders(key, await metricReaders(server)) };
    },
  );
}
