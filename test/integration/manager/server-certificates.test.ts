import { generateKeyPairSync } from 'node:crypto';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Credential } from '../../../src/control/catalog/trust/credentials.ts';
import { verifiedBy } from '../../../src/control/catalog/trust/known-servers.ts';
import type { HostPort } from '../../../src/base/core/model.ts';
import {
  authorityCertificate,
  authorityKey,
  serverCertificate,
} from '../../../src/base/core/trust/server-certificates.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlRow, SqlSession, TlsOf } from '../../../src/base/engines/sql.ts';
import { installationSecret } from '../../../src/control/manager/secrets.ts';
import { TestInstallation } from '../../support/installation.ts';
import { onMetadata } from '../../support/nothing-left.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const channel = 'kunlun_repl';
const startMs = 120_000;
const waitMs = 30_000;

type KnownNode = HostPort & { readonly pid: number | null; readonly role: string };

let installation: TestInstallation;
let management: Credential;
let verified: TlsOf;
let nodes: readonly KnownNode[] = [];
let comp: KnownNode | undefined;

beforeAll(async () => {
  const layout = { network: '127.0.62', machines: 2, metadataOnMachine: true };
  installation = await TestInstallation.start(await scratchDirectory(), layout);
  const [computer, ...storage] = installation.machines.map(({ hostaddr }) => hostaddr);
  await installation.done('create_cluster', {
    ha_mode: 'rbr',
    shards: '1',
    nodes: '3',
    comps: '1',
    dbcfg: '1',
    storage_iplists: storage,
    computer_iplists: [computer],
  });
  management = await installation.account('cluster:1', 'management');
  verified = await verifiedNow();
  await findNodes();
}, startMs);

afterAll(() => installation.close(), startMs);

/** As clients with the certificate that `kluster certificate` prints now. */
async function verifiedNow(): Promise<TlsOf> {
  const tls = verifiedBy(await readFile(installation.home.serverAuthorityFile, 'utf8'));
  return () => tls;
}

async function findNodes(): Promise<void> {
  const [cluster] = (await installation.client.status()).clusters;
  nodes = cluster?.shards[0]?.nodes ?? [];
  comp = cluster?.comps[0] && { ...cluster.comps[0], role: 'compute' };
}

const withRole = (role: string): readonly KnownNode[] => nodes.filter((node) => node.role === role);

const processes = (): readonly unknown[] => [...nodes, comp].map((node) => node?.pid);

const signal = (): AbortSignal => AbortSignal.timeout(waitMs);

function at(node: HostPort | undefined): HostPort {
  if (node === undefined) throw new Error('a node is missing');
  return { hostaddr: node.hostaddr, port: node.port };
}

const on = <T>(
  node: HostPort | undefined,
  work: (session: SqlSession) => Promise<T>,
  tlsOf?: TlsOf,
): Promise<T> => withMysql({ ...at(node), ...management, ...(tlsOf && { tlsOf }) }, signal(), work);

const one = async (session: SqlSession, text: string): Promise<SqlRow | undefined> =>
  (await session.query(text))[0];

const sourceOf = (session: SqlSession): Promise<SqlRow | undefined> =>
  one(
    session,
    `SELECT configured.SSL_VERIFY_SERVER_CERTIFICATE AS verifies, status.SERVICE_STATE AS state,
            status.LAST_ERROR_MESSAGE AS error
       FROM performance_schema.replication_connection_configuration AS configured
       JOIN performance_schema.replication_connection_status AS status USING (CHANNEL_NAME)
      WHERE CHANNEL_NAME = '${channel}'`,
  );

const certifiedMachines = (): Promise<number> =>
  onMetadata(installation, async (session) => {
    const row = await one(session, 'SELECT COUNT(*) AS found FROM kluster_certificates');
    return Number(row?.['found']);
  });

/** What the primary of the shard says about a new session of the compute node. */
async function cipherOfComputeNode(): Promise<unknown> {
  const superuser = await installation.account('cluster:1', 'compute_superuser');
  const row = await withPostgres({ ...at(comp), ...superuser }, signal(), async (session) => {
    await session.query('SET kluster.failover_timeout = 0');
    return one(session, `SELECT kluster.query_on_shard(1, $$SHOW STATUS LIKE 'Ssl_cipher'$$) AS answer`);
  });
  return row?.['answer'];
}

async function expectVerified(): Promise<void> {
  for (const node of nodes)
    expect(
      await on(node, (session) => one(session, "SHOW STATUS LIKE 'Ssl_cipher'"), verified),
    ).toMatchObject({
      Value: expect.stringMatching(/^TLS/) as string,
    });
  for (const replica of withRole('replica'))
    expect(await on(replica, sourceOf)).toMatchObject({ verifies: 'YES', state: 'ON' });
  const superuser = await installation.account('cluster:1', 'compute_superuser');
  const uses = await withPostgres({ ...at(comp), ...superuser, tlsOf: verified }, signal(), (session) =>
    one(session, 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()'),
  );
  expect(uses).toEqual({ ssl: true });
  expect(await cipherOfComputeNode()).toMatch(/TLS/);
}

it('lets everybody verify the servers of a new cluster', async () => {
  expect(await certifiedMachines()).toBe(2);
  await expectVerified();
});

it('replaces the authority while everything works', async () => {
  const before = processes();
  const former = verified;
  const application = await installation.account('cluster:1', 'application');
  /** Each time with a new session, which accepts the former authority only. */
  const asApplication = (text: string): Promise<readonly SqlRow[]> =>
    withPostgres({ ...at(comp), ...application, tlsOf: former }, signal(), (session) => session.query(text));
  await asApplication('CREATE TABLE during_change (id int PRIMARY KEY)');
  const work = { isOver: false, written: 0 };
  const writing = (async () => {
    while (!work.isOver) {
      await asApplication(`INSERT INTO during_change VALUES (${String(work.written)})`);
      work.written += 1;
    }
  })();
  const job = installation.done('rotate_certificates', {}).finally(() => {
    work.isOver = true;
  });
  const [{ notes }] = await Promise.all([job, writing]);
  expect(notes).toEqual([]);
  expect(work.written).toBeGreaterThan(1);
  verified = await verifiedNow();
  expect(verified('')?.ca).not.toContain(former('')?.ca);
  await expectVerified();
  expect(processes()).toEqual(before);
});

/** A certificate that somebody can make with the secret of the installation, which signed the first ones. */
async function useForgedCertificate(session: SqlSession, { hostaddr }: HostPort): Promise<void> {
  const { publicKey, privateKey } = generateKeyPairSync('ec', {
    namedCurve: 'prime256v1',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  const key = authorityKey(await installationSecret(installation.home));
  const file = join(installation.machine(hostaddr).dataDirectory, 'forged.pem');
  // MySQL refuses a certificate that does not fit its own authority.
  const certificate = await authorityCertificate(key);
  const certificates = (await serverCertificate({ key, certificate }, { hostaddr, publicKey })) + certificate;
  await writeFile(file, certificates + privateKey, { mode: 0o644 });
  for (const name of ['ssl_ca', 'ssl_cert', 'ssl_key'])
    await session.execute(`SET GLOBAL ${name} = ?`, [file]);
  await session.query('ALTER INSTANCE RELOAD TLS');
  await rm(file);
}

/** As before certificates of an authority: each server uses the one that it has created itself. */
const forgetCertificate = async (session: SqlSession): Promise<void> => {
  await session.query("SET GLOBAL ssl_ca = 'ca.pem'");
  await session.query("SET GLOBAL ssl_cert = 'server-cert.pem'");
  await session.query("SET GLOBAL ssl_key = 'server-key.pem'");
  await session.query('ALTER INSTANCE RELOAD TLS');
};

const reconnect = async (session: SqlSession, options?: string): Promise<void> => {
  await session.query(`STOP REPLICA IO_THREAD FOR CHANNEL '${channel}'`);
  if (options !== undefined)
    await session.query(`CHANGE REPLICATION SOURCE TO ${options} FOR CHANNEL '${channel}'`);
  await session.query(`START REPLICA IO_THREAD FOR CHANNEL '${channel}'`);
};

it('refuses a server with a certificate of the former authority, and gives certificates to an existing installation', async () => {
  await installation.stopManager();
  const before = processes();
  const [primary] = withRole('source');
  const replicas = withRole('replica');
  await on(primary, (session) => useForgedCertificate(session, at(primary)));
  await expect(on(primary, (session) => session.query('SELECT 1'), verified)).rejects.toThrow(/certificate/);
  await expect(cipherOfComputeNode()).rejects.toThrow(/certificate/);
  const [first] = replicas;
  await on(first, (session) => reconnect(session));
  await expect
    .poll(async () => (await on(first, sourceOf))?.['error'], { timeout: waitMs })
    .toMatch(/certificate verify failed/);

  await on(primary, forgetCertificate);
  for (const replica of replicas) {
    await on(replica, forgetCertificate);
    await on(replica, (session) =>
      reconnect(session, "SOURCE_SSL_CA = '', SOURCE_SSL_VERIFY_SERVER_CERT = 0"),
    );
  }
  await onMetadata(installation, (session) => session.query('DELETE FROM kluster_certificates'));
  await rm(installation.home.certifiedFile);
  for (const { hostaddr, stateDirectory } of installation.machines) {
    await installation.stopAgent(hostaddr);
    await rm(join(stateDirectory, 'certificate'), { recursive: true });
    await installation.startAgent(hostaddr);
  }
  await installation.startManager();
  await expect.poll(certifiedMachines, { timeout: waitMs }).toBe(2);
  await expectVerified();
  await findNodes();
  expect(processes()).toEqual(before);
});
