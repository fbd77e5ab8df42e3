import { createHash, randomBytes } from 'node:crypto';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { isJsonObject } from '../../base/core/json.ts';
import { seal, unseal } from '../../base/core/trust/seal.ts';
import { isRole } from '../../base/core/api/roles.ts';
import type { AccessConfig, Caller } from './access.ts';

/** Browsers send this cookie instead of a token. */
const cookieName = 'kluster_session';
const sessionSeconds = 12 * 3600;
export const codeSeconds = 60;
/** Maximum number of unused codes. */
const mostCodes = 1000;

export interface Session {
  readonly caller: Caller;
  readonly endsAt: Date;
}

/**
 * Sessions of browsers. A session is stored only in its cookie, encrypted with a secret that all managers
 * share, so it survives a restart of the manager. All sessions end when this secret is replaced, or when the tokens or
 * local users in the configuration change.
 */
export class Sessions {
  readonly #secret: () => string;
  readonly #access: string;
  readonly #codes = new Map<string, Session>();

  constructor(secret: () => string, { tokens = [], localUsers = [] }: AccessConfig) {
    this.#secret = secret;
    this.#access = createHash('sha256')
      .update(JSON.stringify([tokens, localUsers]))
      .digest('base64url');
  }

  /** A one-time code for signing in within a minute. Unlike a token, it can be part of a URL. */
  issueCode(caller: Caller): string {
    const now = Date.now();
    for (const [code, { endsAt }] of this.#codes) if (endsAt.getTime() < now) this.#codes.delete(code);
    if (this.#codes.size >= mostCodes)
      throw new KlusterError('bad_request', 'Too many codes wait to be used; try again in a minute');
    const code = randomBytes(24).toString('base64url');
    this.#codes.set(code, { caller, endsAt: new Date(now + codeSeconds * 1000) });
    return code;
  }

  /** Returns the caller who has requested the code. */
  useCode(code: string): Caller {
    const issued = this.#codes.get(code);
    this.#codes.delete(code);
    if (issued !== undefined && issued.endsAt.getTime() > Date.now()) return issued.caller;
    throw new KlusterError(
      'unauthorized',
      'The link was used before, or is older than a minute; `kluster console` prints another one',
    );
  }

  begin(caller: Caller): Session {
    return { caller, endsAt: new Date(Date.now() + sessionSeconds * 1000) };
  }

  /** The value for Set-Cookie; null deletes the session. `isSecure`: the browser uses TLS. */
  cookie(session: Session | null, isSecure: boolean): string {
    const value =
      session === null
        ? ''
        : seal(
            this.#secret(),
            'browser-session',
            JSON.stringify({ ...session.caller, until: session.endsAt.getTime(), access: this.#access }),
          );
    const age = session === null ? 0 : sessionSeconds;
    return `${cookieName}=${value}; Path=/; Max-Age=${String(age)}; HttpOnly; SameSite=Strict${isSecure ? '; Secure' : ''}`;
  }

  /** The session in a Cookie header; undefined if there is none or it is invalid. */
  find(cookies: string | undefined): Session | undefined {
    const pair = (cookies ?? '').split(/; */).find((one) => one.startsWith(`${cookieName}=`));
    const content = pair === undefined ? undefined : this.#open(pair.slice(cookieName.length + 1));
    if (!isJsonObject(content)) return undefined;
    const { name, role, revocable, until, access } = content;
    if (typeof name !== 'string' || !isRole(role) || typeof until !== 'number') return undefined;
    const caller: Caller = { name, role, ...(typeof revocable === 'string' && { revocable }) };
    return until > Date.now() && access === this.#access ? { caller, endsAt: new Date(until) } : undefined;
  }

  #open(value: string): unknown {
    try {
      return JSON.parse(unseal(this.#secret(), 'browser-session', value));
    } catch {
      // The cookie was not encrypted by this installation.
      return undefined;
    }
  }
}
