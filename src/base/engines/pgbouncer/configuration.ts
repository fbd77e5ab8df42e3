import type { CertificateFiles } from '../machine-certificate.ts';
import { poolerRole } from '../postgres/configuration.ts';
import type { PgbouncerInstanceSpec, PgbouncerLayout } from './spec.ts';

/** Each needs a file descriptor and some kilobytes. */
const mostClients = 10_000;
/** For applications that open all their connections at once. The kernel may allow less (net.core.somaxconn). */
const waitingClients = 4096;
const preparedStatements = 200;

/** The only user of the admin console. PostgreSQL has no such role. */
const consoleUser = 'kluster_console';

/**
 * For roles that nobody may use through a pooler. It has the form of a hashed password of MD5, and clients must use SCRAM.
 * With NULL, PgBouncer accepts the password `md5`; without a row, it may accept an empty one.
 */
const noPassword = `md5${'0'.repeat(32)}`;

/** Asked at each login, so that a new password is valid at once. */
const passwordQuery =
  `SELECT rolname, CASE WHEN rolvaliduntil < now() OR rolpassword IS NULL OR NOT rolcanlogin ` +
  `THEN '${noPassword}' ELSE rolpassword END FROM pg_catalog.pg_authid WHERE rolname = $1`;

/**
 * The text of the file with the users that PgBouncer does not look up. It needs no password for the role of poolers, which
 * must be in the file all the same: otherwise a client could log in as this role.
 */
export const pgbouncerUsers = (consolePassword: string): string =>
  `"${consoleUser}" "${consolePassword}"\n"${poolerRole}" "${noPassword}"\n`;

/** How the agent logs in to the admin console; undefined with the file of an earlier version. */
export function consoleLogin(
  users: string | null,
): { readonly user: string; readonly password: string } | undefined {
  const [, user, password] = /^"(\w+)" "(\w+)"$/m.exec(users ?? '') ?? [];
  return user !== consoleUser || password === undefined ? undefined : { user, password };
}

interface Configured {
  readonly spec: PgbouncerInstanceSpec;
  readonly layout: PgbouncerLayout;
  /** Directory of the compute node's socket. */
  readonly sockets: string;
  readonly certificate: CertificateFiles | null;
}

function section(name: string, options: Readonly<Record<string, string | number>>): string {
  const lines = Object.entries(options).map(([option, value]) => {
    if (/[\0\n\r]/.test(String(value)))
      throw new RangeError(`not a value of pgbouncer.ini: ${JSON.stringify(value)}`);
    return `${option} = ${String(value)}\n`;
  });
  return `[${name}]\n${lines.join('')}\n`;
}

/** The text of pgbouncer.ini, see pgbouncer.ini(5). */
export function pgbouncerConfiguration({ spec, layout, sockets, certificate }: Configured): string {
  const server = `host='${sockets.replaceAll("'", "''")}' port=${String(spec.server.port)}`;
  return [
    '; Written before every start; changes are lost.\n',
    // `auth_dbname` needs a database with a name of its own.
    section('databases', { postgres: server, '*': server }),
    section('pgbouncer', {
      listen_addr: spec.hostaddr,
      listen_port: spec.port,
      // It serves no socket of its own.
      unix_socket_dir: '',
      auth_type: 'scram-sha-256',
      auth_file: layout.users,
      auth_user: poolerRole,
      auth_dbname: 'postgres',
      auth_query: passwordQuery,
      admin_users: consoleUser,
      pool_mode: 'transaction',
      max_prepared_statements: preparedStatements,
      default_pool_size: spec.poolSize,
      max_db_connections: spec.poolSize,
      max_client_conn: mostClients,
      listen_backlog: waitingClients,
      // The JDBC driver sends it. It has no effect since PostgreSQL 12.
      ignore_startup_parameters: 'extra_float_digits',
      // In seconds: clients notice soon that the compute node is back after a restart.
      server_login_retry: 1,
      tcp_keepidle: 30,
      tcp_keepintvl: 10,
      tcp_keepcnt: 3,
      // Thousands of short sessions would fill the log.
      log_connections: 0,
      log_disconnections: 0,
      log_stats: 0,
      ...(certificate !== null && {
        client_tls_sslmode: 'prefer',
        client_tls_cert_file: certificate.server,
        client_tls_key_file: certificate.server,
        // As in PostgreSQL. The default chooses P-384 with some clients, which needs more processor time.
        client_tls_ecdhcurve: 'prime256v1',
      }),
    }),
  ].join('');
}
