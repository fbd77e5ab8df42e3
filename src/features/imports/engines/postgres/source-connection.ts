import { Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { Client, type ClientConfig } from 'pg';
import Value from 'typebox/value';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { bounded } from '../../../../base/engines/bounded.ts';
import {
  closePostgres,
  parserOf,
  PostgresSession,
  type PostgresLink,
} from '../../../../base/engines/postgres/connection.ts';
import { settingsStatement } from '../../../../base/engines/postgres/session-settings.ts';
import { deadlineError, EngineSqlError, sqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlSession, OnServer } from '../../../../base/engines/sql.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { SourceAddress, sourceUrl, type SslMode } from '../../../../base/core/imports/source-address.ts';

export interface SourceOptions {
  /** Shown in pg_stat_activity of the source; default: `kluster_import`. */
  readonly applicationName?: string;
  /** For the commands of logical replication. Such a connection runs SQL too, but without parameters. */
  readonly replication?: boolean;
  /** In ms, for each statement of a session; default: a minute. */
  readonly statementTimeoutMs?: number;
  /** They are added to the settings of every session, or replace them. */
  readonly settings?: Readonly<Record<string, string>>;
}

/** The source may be far away, and a hosted one may have to wake up. */
const connectTimeoutMs = 10_000;
const statementTimeoutMs = 60_000;
const keepAliveMs = 10_000;

const sourceSettings = {
  search_path: '',
  xmloption: 'content',
  // Compiling a long query of the catalogs takes far longer than running it.
  jit: 'off',
  // An error is better than rows that a policy hides.
  row_security: 'off',
  // A session of a machine that is gone would keep its slot, snapshot or locks for hours.
  tcp_keepalives_idle: '10',
  tcp_keepalives_interval: '5',
  tcp_keepalives_count: '4',
};

/** @param secret that of the agent: `OperationContext.secret` */
export function unsealSource(secret: string, sealed: string): SourceAddress {
  return Value.Parse(SourceAddress, JSON.parse(unseal(secret, 'import-source', sealed)));
}

/** Whether each attempt uses TLS. */
const attempts: Readonly<Record<SslMode, readonly [first: boolean, second?: boolean]>> = {
  disable: [false],
  allow: [false, true],
  prefer: [true, false],
  require: [true],
  'verify-ca': [true],
  'verify-full': [true],
};

/** As in libpq, a CA is used in every mode, but only verify-full compares the name of the host. */
function tlsOptions({ sslmode, ca }: SourceAddress): ConnectionOptions {
  if (ca === null && !sslmode.startsWith('verify')) return { rejectUnauthorized: false };
  return {
    rejectUnauthorized: true,
    ...(ca !== null && { ca }),
    ...(sslmode !== 'verify-full' && { checkServerIdentity: () => undefined }),
  };
}

/** The options of the driver for one attempt. The environment of this process has no say. */
function clientConfig(address: SourceAddress, tls: boolean, options: SourceOptions): ClientConfig {
  return {
    host: address.hostaddr,
    port: address.port,
    user: address.user,
    password: () => address.password,
    database: address.database,
    application_name: options.applicationName ?? 'kluster_import',
    ssl: tls && tlsOptions(address),
    keepAlive: true,
    keepAliveInitialDelayMillis: keepAliveMs,
    types: { getTypeParser: parserOf },
    enableChannelBinding: true,
    ...(options.replication === true && { replication: 'database' }),
  };
}

const nameOf = (address: SourceAddress): string => `the source ${sourceUrl(address)}`;

async function connectOnce(
  address: SourceAddress,
  signal: AbortSignal,
  { tls, ...options }: SourceOptions & { readonly tls: boolean },
): Promise<PostgresLink> {
  const socket = new Socket();
  const cut = (): void => {
    socket.destroy();
  };
  const client = new Client({ ...clientConfig(address, tls, options), stream: () => socket });
  // Called when the connection breaks between statements. The next statement fails with the same error.
  client.on('error', cut);
  await bounded(
    {
      signal,
      milliseconds: connectTimeoutMs,
      interrupt: cut,
      deadlineError: () => deadlineError(nameOf(address), 'connect', connectTimeoutMs),
    },
    async () => {
      try {
        await client.connect();
        await client.query(settingsStatement({ ...sourceSettings, ...options.settings }));
      } catch (error) {
        cut();
        throw sqlError(nameOf(address), 'connect', error);
      }
    },
  );
  return { client, cut };
}

const lacksTls = ({ message }: EngineSqlError): boolean =>
  message.endsWith('does not support SSL connections');
const isBadCertificate = ({ symbol = '' }: EngineSqlError): boolean => /CERT|SIGNATURE|ISSUER/u.test(symbol);
const hasWeakKey = ({ message }: EngineSqlError): boolean => message.includes('key too weak');
const lacksPassword = ({ message }: EngineSqlError): boolean =>
  /password must be a|empty password returned/u.test(message);

function explained(error: EngineSqlError): KlusterError {
  const refused = (advice = ''): KlusterError =>
    new KlusterError('import_source_refused', `${error.message}${advice}`);
  if (lacksPassword(error)) return refused('. It asks for a password: name a file with --password-file');
  if (hasWeakKey(error)) return refused('. Give it a certificate with a key of at least 2048 bits');
  if (isBadCertificate(error)) return refused('. Name the certificate of its CA with --ssl-ca-file');
  // Classes 08, 53 and 57: the server is starting, stopping or full.
  if (lacksTls(error) || /^(?!08|53|57)./u.test(error.sqlState ?? '')) return refused();
  return new KlusterError('import_source_unreachable', error.message, { cause: error });
}

/**
 * Connects to the source. Values have the same text as in the sessions that Kluster opens on compute nodes, and the
 * search path is empty.
 * @throws KlusterError import_source_unreachable, import_source_refused
 */
async function openSource(
  address: SourceAddress,
  signal: AbortSignal,
  options: SourceOptions = {},
): Promise<PostgresLink> {
  const [first, second] = attempts[address.sslmode];
  try {
    return await connectOnce(address, signal, { ...options, tls: first }).catch((error: unknown) => {
      // 28000: pg_hba.conf may have a line for the other way.
      const mayHelp = error instanceof EngineSqlError && (lacksTls(error) || error.sqlState === '28000');
      if (second === undefined || !mayHelp) throw error;
      return connectOnce(address, signal, { ...options, tls: second }).catch((again: unknown) => {
        const saysLess = again instanceof EngineSqlError && (lacksTls(again) || again.sqlState === '28000');
        throw saysLess && !lacksTls(error) ? error : again;
      });
    });
  } catch (error) {
    throw error instanceof EngineSqlError ? explained(error) : error;
  }
}

/** Runs the callback with a connection to the source. Statements throw EngineSqlError. `link` is for COPY and cursors. */
export async function withSource<T>(
  address: SourceAddress,
  signal: AbortSignal,
  run: (session: SqlSession, link: PostgresLink) => Promise<T>,
  options: SourceOptions = {},
): Promise<T> {
  const link = await openSource(address, signal, options);
  try {
    const limited = { ...address, statementTimeoutMs: options.statementTimeoutMs ?? statementTimeoutMs };
    const beside: OnServer = (watching, work) => withSource(address, watching, work);
    return await run(new PostgresSession(limited, signal, link, beside), link);
  } finally {
    closePostgres(link);
  }
}
