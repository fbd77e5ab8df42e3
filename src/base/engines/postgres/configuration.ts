import type { PostgresInstanceSpec } from './spec.ts';
import { extensionName, statementsLibrary } from '../installation/postgres-extension.ts';
import type { CertificateFiles } from '../machine-certificate.ts';
import type { PostgresLayout } from './layout.ts';

export type PostgresSettings = Readonly<Record<string, string>>;

/** The agent's own role; it can only use the local socket. */
export const localRole = 'kluster_agent';
/**
 * With this role a pooler reads the passwords of its clients. It can only use the local socket, and only as the system
 * user of PostgreSQL, who could read them in the data directory anyway.
 */
export const poolerRole = 'kluster_pooler';
const localMap = 'kluster';

const profiles = {
  normal: { connections: 400, sharedBuffersMb: 128, workMem: '4MB', maxWal: '1GB' },
  small: { connections: 100, sharedBuffersMb: 32, workMem: '2MB', maxWal: '128MB' },
} as const;

const mebibyte = 2 ** 20;
/** In MiB; the default of PostgreSQL. */
const leastCacheMb = 4096;

interface Sized {
  readonly profile: PostgresInstanceSpec['profile'];
  readonly maxConnections?: number | undefined;
  readonly sharedBuffersMb?: number | undefined;
}

/** The settings that follow from the size of a compute node. Sizes are in bytes. */
export function postgresSizes({ profile, maxConnections, sharedBuffersMb }: Sized) {
  const connections = maxConnections ?? profiles[profile].connections;
  const buffersMb = sharedBuffersMb ?? profiles[profile].sharedBuffersMb;
  return {
    max_connections: connections,
    // One per session, because each may be preparing a distributed transaction.
    max_prepared_transactions: connections,
    shared_buffers: buffersMb * mebibyte,
    // The usual shares of a server's memory are a quarter and three quarters.
    effective_cache_size: Math.max(leastCacheMb, 3 * buffersMb) * mebibyte,
  };
}

/** What the machine of a compute node has. */
export interface PostgresEquipment {
  readonly certificate?: CertificateFiles | null;
  /** The installation has the library of pg_stat_statements. */
  readonly hasStatements?: boolean;
}

/** The libraries that a compute node loads, and their settings. */
export const librarySettings = (hasStatements: boolean): PostgresSettings =>
  hasStatements
    ? {
        // The hooks of the last library run first, so pg_stat_statements sees statements as the client has sent them.
        shared_preload_libraries: `${extensionName},${statementsLibrary}`,
        // It would store the passwords of CREATE ROLE and ALTER ROLE.
        [`${statementsLibrary}.track_utility`]: 'off',
      }
    : { shared_preload_libraries: extensionName };

/** All settings of a compute node. */
export function postgresSettings(
  spec: PostgresInstanceSpec,
  layout: PostgresLayout,
  { certificate = null, hasStatements = false }: PostgresEquipment = {},
): PostgresSettings {
  const profile = profiles[spec.profile];
  const sizes = postgresSizes(spec);
  return {
    listen_addresses: spec.hostaddr,
    port: String(spec.port),
    unix_socket_directories: layout.sockets,
    unix_socket_permissions: '0700',
    data_directory: layout.data,
    hba_file: layout.hostAccess,
    ident_file: layout.identities,
    ...librarySettings(hasStatements),
    max_connections: String(sizes.max_connections),
    max_prepared_transactions: String(sizes.max_prepared_transactions),
    shared_buffers: `${String(sizes.shared_buffers / mebibyte)}MB`,
    effective_cache_size: `${String(sizes.effective_cache_size / mebibyte)}MB`,
    work_mem: profile.workMem,
    max_wal_size: profile.maxWal,
    min_wal_size: '32MB',
    // Each shard then computes the aggregates of its partitions, instead of sending all rows.
    enable_partitionwise_aggregate: 'on',
    fsync: 'on',
    synchronous_commit: 'on',
    full_page_writes: 'on',
    password_encryption: 'scram-sha-256',
    timezone: 'UTC',
    log_timezone: 'UTC',
    log_destination: 'stderr',
    // Standard error already goes to the log file; a collector process could lose lines.
    logging_collector: 'off',
    log_line_prefix: '%m [%p] ',
    log_min_messages: 'warning',
    // Closes sessions whose client is lost, and releases their locks, within about a minute.
    tcp_keepalives_idle: '30',
    tcp_keepalives_interval: '10',
    tcp_keepalives_count: '3',
    client_connection_check_interval: '10s',
    ...(certificate && certificateSettings(certificate)),
  };
}

const certificateSettings = ({ server, authority }: CertificateFiles): PostgresSettings => ({
  ssl: 'on',
  ssl_cert_file: server,
  ssl_key_file: server,
  // Not ssl_ca_file: the server would ask applications for certificates, and refuse those of other authorities.
  'kluster.authority_file': authority,
});

function settingValue(value: string): string {
  if (/[\0\n\r]/.test(value))
    throw new RangeError(`not a value of postgresql.conf: ${JSON.stringify(value)}`);
  return `'${value.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`;
}

/** The text of postgresql.conf. Settings of ALTER SYSTEM are in a separate file, which has priority. */
export function postgresConfiguration(...input: Parameters<typeof postgresSettings>): string {
  const lines = Object.entries(postgresSettings(...input)).map(
    ([name, value]) => `${name} = ${settingValue(value)}`,
  );
  return ['# Written before every start; changes are lost.', ...lines, ''].join('\n');
}

/**
 * The text of pg_hba.conf. All connections need a password with SCRAM. Only the roles of the agent and of poolers have
 * none: the socket identifies them by their operating system user. Other users come through the socket from a pooler;
 * only the system user of PostgreSQL can open it. Replication connections are not allowed, because compute nodes need
 * none.
 */
export function postgresHostAccess(): string {
  return [
    `local all ${localRole},${poolerRole} peer map=${localMap}`,
    'local all all scram-sha-256',
    'host all all 0.0.0.0/0 scram-sha-256',
    'host all all ::/0 scram-sha-256',
    '',
  ].join('\n');
}

/**
 * The text of pg_ident.conf: the operating system user of the agent may log in as its role, a superuser, and that of
 * PostgreSQL as the role of poolers.
 */
export function postgresIdentities(users: { readonly agent: string; readonly engine: string }): string {
  const line = (systemUser: string, role: string): string =>
    `${localMap} "${systemUser.replaceAll('"', '""')}" ${role}\n`;
  return line(users.agent, localRole) + line(users.engine, poolerRole);
}
