import { urlHost } from '../../base/core/url-host.ts';

/** Address of a server and its administrator account. */
export interface ServerAccess {
  readonly engine: 'mysql' | 'postgres';
  readonly hostaddr: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly database?: string;
  /** File with the certificate that verifies the server. Missing if the server has no certificate yet. */
  readonly authority?: string;
}

/**
 * encodeURIComponent does not encode these characters, but RFC 3986 reserves them, and some parsers treat
 * them as delimiters.
 */
function percentEncode(text: string): string {
  return encodeURIComponent(text).replaceAll(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

/**
 * `mysql://user:password@host:port/database` or `postgres://…`, every part percent-encoded. Only drivers of PostgreSQL
 * agree on the parameters that verify the server.
 */
export function connectionUrl(access: ServerAccess): string {
  const account = `${percentEncode(access.user)}:${percentEncode(access.password)}`;
  const database = access.database === undefined ? '' : percentEncode(access.database);
  const url = `${access.engine}://${account}@${urlHost(access.hostaddr)}:${String(access.port)}/${database}`;
  if (access.engine === 'mysql' || access.authority === undefined) return url;
  return `${url}?sslmode=verify-full&sslrootcert=${percentEncode(access.authority)}`;
}
