import { execFile } from 'node:child_process';
import { chown, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import {
  engineUser,
  findPostgres,
  type PostgresInstallation,
} from '../../../src/base/engines/installation/installation.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { quoteIdentifier, quoteText } from '../../../src/base/engines/postgres/quote.ts';
import type { SqlAddress, SqlRow } from '../../../src/base/engines/sql.ts';
import { sourceUrl, type SourceAddress } from '../../../src/base/core/imports/source-address.ts';
import { makeCertificate, newKey, privateKeyText } from '../../../src/base/core/trust/make-certificate.ts';
import { startPostgresIn } from '../postgres-process.ts';
import { reservePort } from '../run/reserved-port.ts';

export interface SourceSettings {
  /** Default: 127.0.0.1. */
  readonly hostaddr?: string;
  /** Default: the one in the directory KLUSTER_TEST_SOURCE, or else the one that agents use. The extension is not loaded. */
  readonly installation?: PostgresInstallation;
  /** Default: `shop`. */
  readonly database?: string;
  /** Options of CREATE DATABASE. */
  readonly locale?: string;
  /** As `name=value`. They replace the default `wal_level=logical`. */
  readonly parameters?: readonly string[];
  /** With a certificate for `hostaddr`, from an authority of its own. */
  readonly hasTls?: boolean;
}

/** A plain PostgreSQL, as a hosted service offers it. */
export interface SourceServer {
  /** The role `owner`: no superuser, but it has REPLICATION, CREATEDB and CREATEROLE, and owns the database `shop`. */
  readonly address: SourceAddress;
  /** The same without the password, for `--from`. */
  readonly url: string;
  readonly passwordFile: string;
  /** Null without TLS. */
  readonly caFile: string | null;
  /** In the database `shop`. */
  readonly superuser: SqlAddress;
  readonly installation: PostgresInstallation;
  /** Runs one statement, or several without a result, as `owner` in a new session. */
  query(text: string, database?: string): Promise<readonly SqlRow[]>;
  /** Creates a further database of `owner`. */
  addDatabase(name: string, encoding?: string): Promise<SourceAddress>;
  /** Shuts the server down in order, and starts it again. */
  restart(): Promise<void>;
  /** Kills the server, and starts it again. */
  crash(): Promise<void>;
  stop(): Promise<void>;
}

const owner = { user: 'owner', password: 'Owner-test-1' };
const deadlineMs = 300_000;

/** A source may be older than any PostgreSQL that `findPostgres` accepts. */
async function defaultInstallation(): Promise<PostgresInstallation> {
  const directory = process.env['KLUSTER_TEST_SOURCE'];
  if (directory === undefined) return findPostgres();
  const file = (program: string): string => join(directory, 'bin', program);
  const { stdout } = await promisify(execFile)(file('postgres'), ['--version']);
  const version = /\d[\d.]*/u.exec(stdout)?.[0] ?? '';
  return {
    engine: 'postgres',
    version,
    directory,
    command: (program, args) => ({ file: file(program), args }),
  };
}

async function writeCertificates(directory: string, hostaddr: string) {
  const [authorityKey, key] = [newKey(), newKey()];
  const ca = await makeCertificate({ subject: 'source CA', key: authorityKey, use: 'authority' });
  const issuer = { key: authorityKey, certificate: ca };
  const certificate = await makeCertificate({
    subject: 'source',
    key,
    use: 'server',
    names: [hostaddr],
    issuer,
  });
  const { uid, gid } = await engineUser();
  const write = async (name: string, text: string): Promise<string> => {
    const path = join(directory, name);
    await writeFile(path, text, { mode: 0o600 });
    await chown(path, uid, gid);
    return path;
  };
  const parameters = [
    'ssl=on',
    `ssl_cert_file=${await write('server.crt', certificate)}`,
    `ssl_key_file=${await write('server.key', privateKeyText(key))}`,
  ];
  return { ca, caFile: await write('ca.crt', ca), parameters };
}

const run = (address: SqlAddress, text: string): Promise<readonly SqlRow[]> =>
  withPostgres({ ...address, statementTimeoutMs: deadlineMs }, AbortSignal.timeout(deadlineMs), (session) =>
    session.query(text),
  );

/** Needs an empty directory that engines can use, such as `scratchDirectory()`. The caller must stop the server. */
export async function startSourceServer(
  directory: string,
  settings: SourceSettings = {},
): Promise<SourceServer> {
  const { hostaddr = '127.0.0.1', installation = await defaultInstallation() } = settings;
  const tls = settings.hasTls === true ? await writeCertificates(directory, hostaddr) : null;
  const reserved = await reservePort(hostaddr);
  const place = { hostaddr, port: reserved.port };
  const parameters = ['wal_level=logical', ...(tls?.parameters ?? []), ...(settings.parameters ?? [])];
  const server = await startPostgresIn(directory, place, { installation, parameters });
  const sslmode = tls === null ? 'prefer' : 'verify-full';
  const address: SourceAddress = {
    ...place,
    ...owner,
    database: settings.database ?? 'shop',
    sslmode,
    ca: tls?.ca ?? null,
  };
  const addDatabase = async (database: string, encoding = 'UTF8'): Promise<SourceAddress> => {
    const options =
      encoding === 'UTF8'
        ? (settings.locale ?? '')
        : `TEMPLATE template0 LOCALE 'C' ENCODING ${quoteText(encoding)}`;
    await run(server.address, `CREATE DATABASE ${quoteIdentifier(database)} OWNER owner ${options}`);
    return { ...address, database };
  };
  await run(
    server.address,
    `CREATE ROLE owner LOGIN REPLICATION CREATEDB CREATEROLE PASSWORD ${quoteText(owner.password)}`,
  );
  await addDatabase(address.database);
  const passwordFile = join(directory, 'owner-password');
  await writeFile(passwordFile, `${owner.password}\n`, { mode: 0o600 });
  return {
    address,
    url: `${sourceUrl(address)}${tls === null ? '' : `?sslmode=${sslmode}`}`,
    passwordFile,
    caFile: tls?.caFile ?? null,
    superuser: { ...server.address, database: address.database },
    installation,
    query: (text, database = address.database) => run({ ...address, database }, text),
    addDatabase,
    restart: () => server.restart(),
    crash: () => server.crash(),
    stop: () => server.stop().finally(() => reserved.release()),
  };
}
