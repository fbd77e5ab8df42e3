import { X509Certificate } from 'node:crypto';
import { appendFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { serverTrust } from '../../../src/control/cli/server-trust.ts';
import { trustingFetch } from '../../../src/control/cli/trusting-fetch.ts';
import { registerAgent } from '../../../src/base/client/agent-registration.ts';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import { machineKey } from '../../../src/base/core/trust/machine-keys.ts';
import { ensureApiCertificate } from '../../../src/control/leadership/own-certificate.ts';
import { ApiCertificate } from '../../../src/control/manager/api-certificate.ts';
import { ensureHome, homeAt, type Home } from '../../../src/control/manager/home.ts';
import type { HomeConfig } from '../../../src/control/manager/home-config.ts';
import { Peers } from '../../../src/control/manager/peers.ts';
import { agentSecret, startTestServer, type TestServer } from '../../support/api/http-server.ts';
import { runPython } from '../../support/python.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { asStranger, isRoot } from '../../support/api/stranger.ts';

const token = 'correct-horse-battery';
const hostaddr = '127.0.5.1';
const config: HomeConfig = {
  bind: hostaddr,
  port: 35_001,
  agentPort: 35_002,
  hostaddr,
  tokens: [{ name: 'ops', token }],
  tls: 'own',
};
const lines: string[] = [];
const logger = pino({}, { write: (line: string) => void lines.push(line) });

let home: Home;
let server: TestServer;

async function serve(
  changed: Partial<HomeConfig> = {},
): Promise<{ readonly certificate: ApiCertificate; readonly server: TestServer }> {
  const configured = { ...config, ...changed };
  const certificate = await ApiCertificate.open({ home, config: configured, logger });
  if (certificate === undefined) throw new Error('the configuration has no certificate');
  const others = await Peers.open({ home, config: configured, logger });
  const { bind, tokens } = configured;
  return {
    certificate,
    server: await startTestServer({ config: { access: { bind, tokens }, certificate }, others }),
  };
}

beforeAll(async () => {
  home = homeAt(await scratchDirectory());
  await ensureHome(home);
  ({ server } = await serve());
});
afterAll(() => server.close());

type Options = Parameters<typeof serverTrust>[1];

/** The client of the command line. `homeConfig`: undefined on a machine without a manager. */
async function client(options: Options, homeConfig?: HomeConfig, { url } = server): Promise<ManagerClient> {
  const trust = await serverTrust({ environment: {}, home, config: homeConfig }, options);
  const known = homeConfig?.tokens.length === 0 ? {} : { token };
  return new ManagerClient({ url, fetch: trustingFetch(trust), ...known });
}

describe('the command line', () => {
  it("trusts the API of its own home, the API's fingerprint, and a given authority", async () => {
    const known = await client({}, config);
    const job = await known.submit({ job_type: 'create_sample', paras: { shards: 1 } });
    expect(job).toMatchObject({ submitted_by: 'ops' });
    expect((await known.status()).manager.url).toBe(server.url);

    const ca = join(home.managersDirectory, 'authority.pem');
    expect(await (await client({ ca })).machines()).toHaveLength(1);
    const refused = await (await client({})).machines().catch((error: unknown) => error);
    expect(refused).toMatchObject({ kind: 'certificate_refused' });
    const [fingerprint = ''] = /([0-9A-F]{2}:){31}[0-9A-F]{2}/.exec(String(refused)) ?? [];
    expect(await (await client({ fingerprint })).machines()).toHaveLength(1);
    const other = fingerprint.replaceAll('A', 'B').replaceAll('1', '2').toLowerCase();
    await expect((await client({ fingerprint: other }, config)).machines()).rejects.toMatchObject({
      kind: 'certificate_refused',
    });
  });

  it('has the same trust in Python', async () => {
    const list = 'import kluster; print(len(kluster.Client().machines()))';
    const environment = { KLUSTER_URL: server.url, KLUSTER_TOKEN: token };
    const ca = join(home.managersDirectory, 'authority.pem');
    expect(await runPython(list, { ...environment, KLUSTER_CA: ca })).toBe('1\n');
    await expect(runPython(list, environment)).rejects.toThrow(/The certificate of https:.* is not trusted/);
  });

  it('says which scheme the API uses', async () => {
    const plain = new ManagerClient({ url: server.url.replace('https', 'http'), token });
    await expect(plain.machines()).rejects.toMatchObject({
      kind: 'tls_required',
      message: expect.stringContaining(server.url),
    });
    const old = await startTestServer();
    try {
      const url = old.url.replace('http', 'https');
      await expect((await client({}, config, { ...old, url })).machines()).rejects.toThrow(`try ${old.url}`);
    } finally {
      await old.close();
    }
  });
});

it('takes plain HTTP only for public or encrypted contents, and sends browsers to HTTPS', async () => {
  const plain = server.url.replace('https', 'http');
  expect((await fetch(`${plain}/healthz`)).status).toBe(200);
  const agent = { hostaddr, port: 35_002 };
  await registerAgent(
    { manager: plain, key: machineKey(agentSecret, hostaddr), agent },
    AbortSignal.timeout(5000),
  );
  expect(server.registered).toEqual([agent]);
  const emit = await fetch(`${plain}/HttpService/Emit`, {
    method: 'POST',
    body: '{"job_type":"get_sample"}',
  });
  expect(await emit.json()).toMatchObject({
    status: 'failed',
    error_info: expect.stringContaining(server.url),
  });
  const page = await fetch(`${plain}/console/clusters?x=1`, { redirect: 'manual' });
  expect([page.status, page.headers.get('location')]).toEqual([308, `${server.url}/console/clusters?x=1`]);
});

it('does not take a client for another manager', async () => {
  const trust = await serverTrust({ environment: {}, home, config }, {});
  const caller = encodeURIComponent(JSON.stringify({ name: 'mallory', role: 'admin' }));
  const answer = await trustingFetch(trust)(`${server.url}/api/v1/tokens`, {
    method: 'GET',
    headers: { 'x-kluster-caller': caller },
    signal: AbortSignal.timeout(5000),
    redirect: 'error',
  });
  expect(answer.status).toBe(401);
});

it.runIf(isRoot)('identifies local users through TLS', async () => {
  const { server: local } = await serve({ tokens: [] });
  try {
    const mine = await (
      await client({}, { ...config, tokens: [] }, local)
    ).submit({ job_type: 'get_sample' });
    expect(mine).toMatchObject({ status: 'done' });
    const program = `
      process.env.NODE_TLS_REJECT_UNAUTHORIZED = '0';
      const answer = await fetch(process.argv[1] + '/api/v1/machines');
      console.log(answer.status, await answer.text());`;
    expect(await asStranger(program, local.url)).toMatch(/^401 .*user 1 /);
  } finally {
    await local.close();
  }
});

it('takes a renewed certificate without a restart, and keeps the old one while the new one is incomplete', async () => {
  const directory = await scratchDirectory();
  const tls = { certificate: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  /** As if certbot had renewed both files. */
  const renewed = async (): Promise<{ readonly cert: string; readonly key: string }> => {
    const pem = await ensureApiCertificate(await scratchDirectory(), ['kluster.example.com']);
    const [key = '', ...certificates] = pem.split(/(?=-----BEGIN CERTIFICATE)/);
    return { key, cert: certificates.join('') };
  };
  const [first, second] = [await renewed(), await renewed()];
  await writeFile(tls.certificate, first.cert);
  await writeFile(tls.key, first.key);
  const { certificate, server: renewing } = await serve({ tls });
  const fingerprintFits = async (): Promise<boolean> =>
    (await client({}, { ...config, tls }, renewing)).machines().then(
      () => true,
      () => false,
    );
  try {
    expect(await fingerprintFits()).toBe(true);
    await writeFile(tls.certificate, second.cert);
    await certificate.refresh();
    await certificate.refresh();
    expect(await fingerprintFits()).toBe(false);
    expect(lines.filter((line) => line.includes('keeps the old one'))).toHaveLength(1);
    await writeFile(tls.key, second.key);
    await certificate.refresh();
    expect(await fingerprintFits()).toBe(true);
    await appendFile(tls.key, 'x');
    await writeFile(tls.certificate, 'nothing');
    await expect(ApiCertificate.open({ home, config: { ...config, tls }, logger })).rejects.toMatchObject({
      kind: 'configuration',
    });
  } finally {
    await renewing.close();
  }
});

it('an international name gets into the own certificate in its ASCII form', async () => {
  const other = homeAt(await scratchDirectory());
  await ensureHome(other);
  const options = { home: other, config: { ...config, names: ['bücher.example', 'bü cher'] }, logger };
  const present = async (): Promise<X509Certificate> => {
    await ApiCertificate.open(options);
    const names = [hostaddr, 'localhost', '127.0.0.1', 'xn--bcher-kva.example'];
    return new X509Certificate(await ensureApiCertificate(other.managersDirectory, names));
  };
  const first = await present();
  expect(first.checkHost('xn--bcher-kva.example')).toBeDefined();
  expect((await present()).serialNumber).toBe(first.serialNumber);
});
