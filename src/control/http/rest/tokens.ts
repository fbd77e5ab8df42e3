import { createHash, randomBytes } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { shownParas } from '../../jobs/secrets.ts';
import type { Token } from '../../catalog/trust/tokens.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { isJsonObject } from '../../../base/core/json.ts';
import type { NewTokenJson, TokenJson } from '../../../base/core/api/rest-types.ts';
import { audited } from '../audited.ts';
import { callerGone } from '../caller-gone.ts';
import { requireLeader } from '../leadership.ts';
import type { ServerOptions } from '../options.ts';
import { requireRole } from '../roles.ts';
import type { TopologyDirectory } from '../topology.ts';
import * as schemas from './schemas.ts';

const tags = ['tokens'];
const errors = schemas.errorResponses;
const nameParams = Type.Object({ name: schemas.tokenName });
const dayMs = 86_400_000;
const secretBytes = 32;
const manage = 'manage tokens';

const tokenJson = ({ name, role, createdBy, createdAt, expiresAt, clusters }: Token): TokenJson => ({
  name,
  role,
  created_by: createdBy,
  created_at: createdAt.toISOString(),
  expires_at: expiresAt?.toISOString() ?? null,
  clusters,
});

/** @throws KlusterError cluster_not_found */
async function clusterIds(
  topology: TopologyDirectory,
  names: readonly string[],
  signal: AbortSignal,
): Promise<readonly number[]> {
  const clusters = await Promise.all(names.map((name) => topology.cluster(name, signal)));
  return [...new Set(clusters.map(({ cluster_id: id }) => id))];
}

/** `/tokens`: manages tokens and their roles. For administrators. */
export function addTokenRoutes<Services>(app: FastifyInstance, server: ServerOptions<Services>): void {
  const { tokens, leadership, config, audit, topology } = server;
  const change = <T>(request: FastifyRequest, action: string, work: () => Promise<T>): Promise<T> => {
    const { body, params } = request;
    const paras = shownParas({}, { ...(isJsonObject(body) && body), ...(isJsonObject(params) && params) });
    return audited({ request, audit }, { action, paras }, async () => {
      requireRole(request, 'admin', manage);
      requireLeader(leadership, manage);
      return work();
    });
  };
  app.post<{ Body: Type.Static<typeof schemas.tokenRequest> }>(
    '/tokens',
    {
      schema: {
        tags,
        summary: 'Create a token; only this answer contains it',
        body: schemas.tokenRequest,
        response: { 201: schemas.newToken, ...errors },
      },
    },
    async (request, reply): Promise<NewTokenJson> => {
      const { name, role, days, clusters: named } = request.body;
      const text = `kluster_${randomBytes(secretBytes).toString('base64url')}`;
      const createdAt = new Date();
      const token: Omit<Token, 'clusters'> = {
        name,
        role,
        sha256: createHash('sha256').update(text).digest('hex'),
        createdBy: request.caller.name,
        createdAt,
        expiresAt: days === undefined ? null : new Date(createdAt.getTime() + days * dayMs),
      };
      const created = await change(request, 'create a token', async (): Promise<Token> => {
        if ((config.access.tokens ?? []).some((configured) => configured.name === name))
          throw new KlusterError('token_name_taken', `config.json has a token with the name ${name} already`);
        if (role === 'admin' && named !== undefined)
          throw new KlusterError(
            'bad_request',
            'Administrators manage the whole installation, so a token for certain clusters needs the role viewer or operator',
          );
        const clusters = named === undefined ? null : await clusterIds(topology, named, callerGone(reply));
        const limited = { ...token, clusters };
        await tokens.create(limited);
        return limited;
      });
      reply.code(201);
      return { ...tokenJson(created), token: text };
    },
  );
  app.get(
    '/tokens',
    {
      schema: {
        tags,
        summary: 'List the tokens, except those of config.json',
        response: { 200: Type.Object({ tokens: Type.Array(schemas.token) }), ...errors },
      },
    },
    async (request) => {
      requireRole(request, 'admin', manage);
      return { tokens: (await tokens.list()).map(tokenJson) };
    },
  );
  app.post<{ Params: Type.Static<typeof nameParams> }>(
    '/tokens/:name/revoke',
    {
      schema: {
        tags,
        summary: 'Revoke a token; it stops working at once',
        params: nameParams,
        response: { 200: Type.Object({ revoked: Type.String() }), ...errors },
      },
    },
    async (request) => {
      await change(request, 'revoke a token', () => tokens.revoke(request.params.name));
      return { revoked: request.params.name };
    },
  );
}
