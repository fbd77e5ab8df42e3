import { afterAll, beforeAll, expect, test } from 'vitest';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { serverSettings } from '../../../src/base/engines/server-settings.ts';
import type { SqlAddress, SqlSession } from '../../../src/base/engines/sql.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let installation: TestInstallation;
let storage: SqlAddress;
let compute: SqlAddress;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.244',
    machines: 1,
  });
  await installation.done('create_cluster', {
    ha_mode: 'no_rep',
    shards: '1',
    nodes: '1',
    comps: '1',
    dbcfg: '1',
  });
  const [cluster] = (await installation.client.status()).clusters;
  const [node, comp] = [cluster?.shards[0]?.nodes[0], cluster?.comps[0]];
  if (node === undefined || comp === undefined) throw new Error('the cluster has no nodes');
  const scope = clusterScope(clusterId(1));
  storage = {
    hostaddr: node.hostaddr,
    port: node.port,
    ...(await installation.account(scope, 'management')),
  };
  compute = {
    hostaddr: comp.hostaddr,
    port: comp.port,
    ...(await installation.account(scope, 'compute_superuser')),
  };
});
afterAll(() => installation?.close());

const onStorage = <T>(work: (session: SqlSession) => Promise<T>): Promise<T> =>
  withMysql(storage, AbortSignal.timeout(60_000), work);
const onCompute = <T>(work: (session: SqlSession) => Promise<T>): Promise<T> =>
  withPostgres(compute, AbortSignal.timeout(60_000), work);

const doctor = async (): Promise<string> =>
  JSON.stringify(await installation.client.submit({ job_type: 'doctor', paras: {}, user_name: 'test' }));

const set = (type: 'storage' | 'computer', variable: string, value: string): Promise<unknown> =>
  installation.done('set_cluster_variable', { cluster_id: '1', machine_type: type, variable, value });

test('results are right whatever the defaults of MySQL are; the doctor names harmful ones until they are set back', async () => {
  const highest = '18446744073709551615';
  const harmful = [
    ['sql_select_limit', '1', highest],
    ['max_join_size', '1', highest],
    ['foreign_key_checks', 'OFF', 'ON'],
    ['binlog_transaction_compression', 'ON', 'OFF'],
    ['binlog_row_value_options', 'PARTIAL_JSON', ''],
  ] as const;
  const harmless = {
    autocommit: 'OFF',
    sql_safe_updates: 'ON',
    sql_mode: 'ANSI,NO_BACKSLASH_ESCAPES',
    time_zone: '+05:00',
  };
  for (const [name, value] of Object.entries(harmless)) await set('storage', name, value);
  await onStorage((session) =>
    session.query(`SET ${harmful.map(([name, value]) => `PERSIST ${name} = ${value}`).join(', ')}`),
  );
  await onCompute(async (session) => {
    await session.query('CREATE TABLE public.t (id int PRIMARY KEY, n int)');
    await session.query('INSERT INTO public.t SELECT generate_series(1, 100), 0');
    await session.query('UPDATE public.t SET n = n + 1');
    expect(await session.query('SELECT * FROM public.t WHERE n = 1')).toHaveLength(100);
  });
  await onStorage((session) => session.query('DELETE FROM `postgres_$$_public`.t WHERE id % 2 = 0'));
  expect(await onStorage((session) => session.query('SELECT * FROM `postgres_$$_public`.t'))).toHaveLength(
    50,
  );
  const named = await doctor();
  for (const [name, , value] of harmful) {
    expect(named).toContain(`${name} is `);
    await set('storage', name, value);
  }
  expect(await doctor()).not.toContain('variable_harmful');
});

test('the doctor names a harmful setting of a compute node, which can be set back', async () => {
  await onCompute(async (session) => {
    await session.query('ALTER SYSTEM SET default_transaction_read_only = on');
    await session.query('SELECT pg_reload_conf()');
  });
  expect(await doctor()).toContain('default_transaction_read_only is ');
  await set('computer', 'default_transaction_read_only', 'off');
  expect(await doctor()).not.toContain('variable_harmful');
});

test('the undo of a change gives a list its former names', async () => {
  const settings = serverSettings.postgres;
  await set('computer', 'search_path', 'App, "a, b", public');
  await onCompute(async (session) => {
    const former = await settings.former(session, 'search_path');
    await settings.change(session, 'search_path', { value: '', valueType: undefined });
    await settings.restore(session, 'search_path', former);
  });
  await expect
    .poll(() => onCompute((session) => settings.read(session, 'search_path')), { timeout: 20_000 })
    .toBe('app, "a, b", public');
});
