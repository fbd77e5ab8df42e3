import { mostConnections } from '../../core/limits.ts';
import { urlHost } from '../../core/url-host.ts';
import { proxyDirectoryId } from '../mysql/proxy-directory.ts';
import type { RouterInstanceSpec, RouterLayout } from './spec.ts';

/** Distance from the port for writes to the port for reads from replicas. */
export const readPortOffset = 1;

const refreshSeconds = 0.5;
const connectSeconds = 1;

interface Configured {
  readonly spec: RouterInstanceSpec;
  readonly layout: RouterLayout;
  /** The account with which the proxy asks the servers for their roles. */
  readonly user: string;
  /** Null: the program finds its plugins itself. */
  readonly plugins: string | null;
}

function section(name: string, options: Readonly<Record<string, string>>): string {
  const broken = Object.values(options).find((value) => /[\0\n\r]/.test(value));
  if (broken !== undefined)
    throw new RangeError(`not a value of MySQL Router's file: ${JSON.stringify(broken)}`);
  const lines = Object.entries(options).map(([option, value]) => `${option}=${value}\n`);
  return `[${name}]\n${lines.join('')}\n`;
}

function route({ hostaddr }: RouterInstanceSpec, port: number, options: Record<string, string>) {
  return {
    bind_address: hostaddr,
    bind_port: String(port),
    protocol: 'classic',
    // Client and server negotiate encryption themselves, so the proxy needs no certificate and sees no password.
    client_ssl_mode: 'PASSTHROUGH',
    server_ssl_mode: 'AS_CLIENT',
    connect_timeout: String(connectSeconds),
    // During a failover a client gets an error at once and can try again.
    connect_retry_timeout: '0',
    // Otherwise a client that fails to log in too often is refused for ever.
    max_connect_errors: '4294967295',
    ...options,
  };
}

/** The configuration file of MySQL Router. It follows the roles that the servers themselves report. */
export function routerConfiguration({ spec, layout, user, plugins }: Configured): string {
  const { directory, keyring, masterKey, state } = layout;
  const cache = `metadata-cache://${proxyDirectoryId}/`;
  return [
    '# Written before every start; changes are lost.\n',
    section('DEFAULT', {
      // Messages go to the standard output, and so into the log of the instance.
      logging_folder: '',
      runtime_folder: directory,
      data_folder: directory,
      keyring_path: keyring,
      master_key_path: masterKey,
      dynamic_state: state,
      connect_timeout: String(connectSeconds),
      read_timeout: String(connectSeconds),
      // The default is 512. The limit of the shard decides, so a resize need not restart the proxy.
      max_total_connections: String(mostConnections),
      ...(plugins === null ? {} : { plugin_folder: plugins }),
    }),
    section('logger', { level: 'INFO' }),
    section(`metadata_cache:${proxyDirectoryId}`, {
      cluster_type: 'rs',
      user,
      ttl: String(refreshSeconds),
    }),
    section(
      'routing:writes',
      route(spec, spec.port, {
        destinations: `${cache}?role=PRIMARY`,
        routing_strategy: 'first-available',
      }),
    ),
    section(
      'routing:reads',
      route(spec, spec.port + readPortOffset, {
        destinations: `${cache}?role=SECONDARY`,
        // The primary serves the reads of a shard without replicas.
        routing_strategy: 'round-robin-with-fallback',
      }),
    ),
  ].join('');
}

/** The first content of the file in which the proxy keeps the servers that it knows. */
export function routerState({ members }: Pick<RouterInstanceSpec, 'members'>): string {
  return JSON.stringify({
    version: '1.0.0',
    'metadata-cache': {
      'group-replication-id': proxyDirectoryId,
      'cluster-metadata-servers': members.map(
        ({ hostaddr, port }) => `mysql://${urlHost(hostaddr)}:${String(port)}`,
      ),
    },
  });
}

/** Whether the proxy can start with this file; a crash may have left a part of it. */
export function isUsableState(text: string | null): boolean {
  if (text === null) return false;
  try {
    const state: unknown = JSON.parse(text);
    return typeof state === 'object' && state !== null && 'metadata-cache' in state;
  } catch (error) {
    if (error instanceof SyntaxError) return false;
    throw error;
  }
}
