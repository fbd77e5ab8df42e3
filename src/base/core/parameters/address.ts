import type { HostPort } from '../model.ts';

export interface TypedAddress {
  /** IPv6 addresses have no brackets. */
  readonly hostaddr: string;
  readonly port?: number;
}

/** Lists in attachments end each address with a semicolon. */
const addressPattern =
  /^(?:\[([^\]\s]+)\](?:[:_](\d{1,5}))?|([^\s:/]+):(\d{1,5})|([^\s/]+)_(\d{1,5})|([^\s/;]+));?$/;

/**
 * `host`, `host:port`, `host_port`, `[v6]` or `[v6]:port`. An IPv6 address without brackets has no port, unless it
 * follows an underscore.
 */
export function parseAddress(text: string): TypedAddress | undefined {
  const [, ...parts]: readonly (string | undefined)[] = addressPattern.exec(text.trim()) ?? [];
  const [hostaddr, port] = parts.filter((part) => part !== undefined);
  if (hostaddr === undefined) return undefined;
  return port === undefined ? { hostaddr } : { hostaddr, port: Number(port) };
}

/** Where a port must be, it is also the last group of an IPv6 address: `colonAddress` writes no brackets. */
export function parseHostPort(text: string): HostPort | undefined {
  const { hostaddr, port } = parseAddress(text) ?? {};
  if (hostaddr === undefined) return undefined;
  if (port !== undefined) return { hostaddr, port };
  const [, host, last] = /^(.*:.*[^:]):(\d{1,5})$/.exec(hostaddr) ?? [];
  return host === undefined || text.includes('[') ? undefined : { hostaddr: host, port: Number(last) };
}

export interface TypedUrl extends TypedAddress {
  /** In lower case, without the colon. */
  readonly scheme: string;
  readonly user: string;
  readonly hasPassword: boolean;
  /** Empty for `/`. */
  readonly path: string;
}

/** Unlike `URL` it keeps a port that is the default of the scheme. Queries and fragments are refused. */
export function parseUrl(text: string): TypedUrl | undefined {
  // In steps, because one pattern for all parts takes cubic time on a text that does not match.
  const [, scheme, server = '', rest = ''] = /^([a-z][a-z\d+]*):\/\/([^/]*)(.*)$/is.exec(text.trim()) ?? [];
  const [account = '', user = '', password] = /^([^:@]*)(:.*)?@/s.exec(server) ?? [];
  const [authority, path] = [server.slice(account.length), rest.replace(/(?<!\/)\/+$/, '')];
  if (/[?#]/.test(authority + path)) return undefined;
  // Only an IP address can end at an underscore: containers have names such as shop_db_1.
  const isName = /^(?![\d.]+_\d+$)[\w.-]+$/.test(authority);
  const address = isName ? { hostaddr: authority } : parseAddress(authority);
  if (scheme === undefined || address === undefined) return undefined;
  try {
    const decoded = { user: decodeURIComponent(user), path: decodeURIComponent(path) };
    return { ...address, ...decoded, scheme: scheme.toLowerCase(), hasPassword: password !== undefined };
  } catch (error) {
    if (error instanceof URIError) return undefined;
    throw error;
  }
}

/** Whether it is empty, an address, or a URL that has no place for a password. */
export function isPlainServer(text: string): boolean {
  const url = parseUrl(text);
  if (url !== undefined && (url.hasPassword || /[@;]/.test(url.path))) return false;
  return (
    text === '' ||
    /^(?:[\w.-]+|[\da-f.]*(?::[\da-f.]*){2,})$/i.test((url ?? parseAddress(text))?.hostaddr ?? '')
  );
}
