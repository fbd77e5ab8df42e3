import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { SessionJson, SignInCodeJson } from '../../../base/core/api/rest-types.ts';
import { roles, type Role } from '../../../base/core/api/roles.ts';
import type { Caller } from '../access.ts';
import { codeSeconds, type Session, type Sessions } from '../sessions.ts';
import type { TokenAttempts } from '../token-attempts.ts';
import { errorResponses as errors } from './schemas.ts';

const tags = ['session'];
const signIn = Type.Object({
  token: Type.Optional(Type.String({ maxLength: 1000 })),
  code: Type.Optional(
    Type.String({ maxLength: 100, description: 'the code in the link that `kluster console` prints' }),
  ),
});
const session = Type.Object({
  user_name: Type.String(),
  role: Type.Unsafe<Role>({ type: 'string', enum: [...roles] }),
  ends_at: Type.Union([Type.String({ format: 'date-time' }), Type.Null()]),
});

interface SignInRoute {
  Body: Type.Static<typeof signIn>;
}
type SignIn = FastifyRequest<SignInRoute>;

interface SessionRoutes {
  readonly sessions: Sessions;
  readonly tokenAttempts: TokenAttempts;
}

const sessionJson = ({ caller, endsAt }: Session): SessionJson => ({
  user_name: caller.name,
  role: caller.role,
  ends_at: endsAt.toISOString(),
});

const cameByTls = ({ headers }: FastifyRequest): boolean => headers.origin?.startsWith('https:') === true;

/** `/session`: sign-in for browsers. */
export function addSessionRoutes(app: FastifyInstance, { sessions, tokenAttempts }: SessionRoutes): void {
  const callerOf = async ({ body: { token, code }, ip }: SignIn): Promise<Caller> => {
    if (code !== undefined) return sessions.useCode(code);
    if (token !== undefined) return tokenAttempts.callerOf(`Bearer ${token}`, ip);
    throw new KlusterError('bad_request', 'Sign in with a token or with a code');
  };
  app.post<SignInRoute>(
    '/session',
    {
      config: { public: true },
      schema: {
        tags,
        security: [],
        summary: 'Sign in: the answer sets a cookie, which replaces the token for 12 hours',
        body: signIn,
        response: { 200: session, ...errors },
      },
    },
    async (request, reply): Promise<SessionJson> => {
      const begun = sessions.begin(await callerOf(request));
      reply.header('set-cookie', sessions.cookie(begun, cameByTls(request)));
      return sessionJson(begun);
    },
  );
  app.get(
    '/session',
    {
      config: { clusterTokens: true },
      schema: { tags, summary: 'Who is signed in', response: { 200: session, ...errors } },
    },
    (request): SessionJson => {
      const found = sessions.find(request.headers.cookie);
      const { name, role } = request.caller;
      return found === undefined ? { user_name: name, role, ends_at: null } : sessionJson(found);
    },
  );
  app.post(
    '/session/end',
    { config: { public: true }, schema: { tags, security: [], summary: 'Sign out' } },
    (request, reply): object => {
      reply.header('set-cookie', sessions.cookie(null, cameByTls(request)));
      return {};
    },
  );
  app.post(
    '/session/code',
    {
      config: { clusterTokens: true },
      schema: {
        tags,
        summary: 'A code with which a browser can sign in as the caller, once and within a minute',
        response: { 200: Type.Object({ code: Type.String(), seconds: Type.Integer() }), ...errors },
      },
    },
    (request): SignInCodeJson => {
      if (sessions.find(request.headers.cookie) !== undefined)
        throw new KlusterError('forbidden', 'A browser session cannot begin another one: it would never end');
      return { code: sessions.issueCode(request.caller), seconds: codeSeconds };
    },
  );
}
