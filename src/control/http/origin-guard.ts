import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { asciiNames } from './ascii-names.ts';
import { hostName } from '../../base/core/url-host.ts';

interface GuardOptions {
  /** DNS names of the server. */
  readonly names: readonly string[];
  /** Whether to check the Host header; needed for requests without credentials. */
  readonly checkHost: boolean;
}

/**
 * Whether a page comes from another port of the same host. Browsers send the cookies of this server with the requests
 * of such a page too. They also tell the origin, except on plain HTTP.
 */
function isFromOtherPort({ host = '', 'sec-fetch-site': site }: IncomingHttpHeaders, page: URL): boolean {
  if (site !== undefined) return site !== 'same-origin';
  return page.protocol === 'http:' && page.hostname === hostName(host) && page.host !== host.toLowerCase();
}

/**
 * Protects a server on loopback against web pages. A page of another origin is detected by its Origin header.
 * With "DNS rebinding", the name of a page changes to 127.0.0.1 after loading, and browsers treat it as the
 * same origin. Such a request has a Host header that is neither an IP address, nor localhost, nor a
 * configured name.
 */
export function originGuard(options: GuardOptions): (headers: IncomingHttpHeaders) => void {
  const configured = asciiNames(options.names).map((name) => name.toLowerCase());
  const names = new Set(['localhost', ...configured]);
  return (headers) => {
    const { host, origin } = headers;
    if (options.checkHost && host !== undefined) {
      const name = hostName(host);
      if (isIP(name) === 0 && !names.has(name)) {
        throw new KlusterError(
          'forbidden_origin',
          `${JSON.stringify(name)} is not a known name of this server. If it is correct, add it to names in config.json`,
        );
      }
    }
    if (origin === undefined) return;
    const allowed = URL.canParse(origin) ? new URL(origin) : undefined;
    const same = allowed !== undefined && allowed.host === (host ?? '').toLowerCase();
    const named =
      allowed !== undefined && configured.includes(allowed.hostname) && !isFromOtherPort(headers, allowed);
    if (!same && !named) {
      throw new KlusterError(
        'forbidden_origin',
        `Web pages of ${JSON.stringify(origin.slice(0, 200))} cannot use this server`,
      );
    }
  };
}
