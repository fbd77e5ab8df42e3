import { violationsError, type Violation } from '../core/errors/kluster-error.ts';
import { urlHost } from '../core/url-host.ts';

/** What an operator says about a new backup storage. Each kind of storage needs some of it. */
export interface StorageRequest {
  /** See `storageTypes`. */
  readonly stype: string;
  readonly hostaddr?: string;
  readonly port?: number;
  readonly standby_hostaddr?: string;
  readonly standby_port?: number;
  readonly path?: string;
  readonly bucket?: string;
  readonly region?: string;
  readonly tls?: boolean;
  readonly user_name?: string;
  readonly passwd?: string;
  readonly private_key?: string;
  readonly host_key?: string;
}

const needed = 70_101;

/**
 * Reads the required fields; all missing ones are reported together.
 * @throws KlusterError invalid_parameters
 */
export function required<const Name extends keyof StorageRequest>(
  request: StorageRequest,
  names: readonly Name[],
): { readonly [Key in Name]: NonNullable<StorageRequest[Key]> } {
  const [first, ...rest] = names
    .filter((name) => request[name] === undefined)
    .map((name): Violation => {
      const rule = `is required for ${request.stype}`;
      return { field: `paras.${name}`, value: undefined, rule, code: needed };
    });
  if (first !== undefined) throw violationsError([first, ...rest]);
  return request as { readonly [Key in Name]: NonNullable<StorageRequest[Key]> };
}

/** @throws KlusterError invalid_parameters */
export function absolute(path: string): string {
  if (path.startsWith('/') && path !== '/') return path.replace(/\/+$/, '');
  const rule = 'must be an absolute path, and not the root directory';
  throw violationsError([{ field: 'paras.path', value: JSON.stringify(path), rule, code: needed }]);
}

/** @throws KlusterError invalid_parameters if no URL can have this host */
export function webHost(field: keyof StorageRequest, hostaddr: string): string {
  if (URL.canParse(`http://${urlHost(hostaddr)}`)) return hostaddr;
  const rule = 'must be a host name or an IP address, without a protocol or a port';
  throw violationsError([{ field: `paras.${field}`, value: JSON.stringify(hostaddr), rule, code: needed }]);
}
