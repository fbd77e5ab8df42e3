import type { HostPort } from '../../base/core/model.ts';
import { urlHost } from '../../base/core/url-host.ts';

/** Address of a server and its administrator account. */
export interface ServerAccess {
  readonly engine: 'mysql' | 'postgres';
  readonly hostaddr: string;
  readonly port: number;
  /** Further servers, which drivers of PostgreSQL try after the first one. */
  readonly others?: readonly HostPort[];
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
  const url = `${access.engine}://${account}@${placeOf(access)}`;
  if (access.engine === 'mysql') return url;
  return withParameters(url, {
    ...verification(access),
    ...(access.others !== undefined && { connect_timeout: connectSeconds }),
  });
}

/** The JDBC driver of PostgreSQL takes the account only as parameters. */
export function jdbcUrl(access: ServerAccess): string {
  return withParameters(`jdbc:postgresql://${placeOf(access)}`, {
    user: access.user,
    password: access.password,
    ...verification(access),
    ...(access.others !== undefined && { connectTimeout: connectSeconds, loadBalanceHosts: 'true' }),
  });
}

/** Without a limit, libpq waits minutes for a lost machine before it tries the next one. */
export const connectSeconds = '5';

function placeOf(access: ServerAccess): string {
  const servers = [access, ...(access.others ?? [])].map(
    ({ hostaddr, port }) => `${urlHost(hostaddr)}:${String(port)}`,
  );
  return `${servers.join(',')}/${percentEncode(access.database ?? '')}`;
}

const verification = ({ authority }: ServerAccess): Readonly<Record<string, string>> =>
  authority === undefined ? {} : { sslmode: 'verify-full', sslrootcert: authority };

function withParameters(url: string, parameters: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(parameters).map(([name, value]) => `${name}=${percentEncode(value)}`);
  return pairs.length === 0 ? url : `${url}?${pairs.join('&')}`;
}
