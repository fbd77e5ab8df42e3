import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { AgentClient } from '../../../src/base/client/agent.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { numberOf, type SqlRow } from '../../../src/base/engines/sql.ts';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { machineSecret } from '../../../src/control/manager/secrets.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { cases, type Case } from './compaction-cases.ts';

/** A snapshot either fails its trial, or gives a compute node that answers like the one that has run the DDL. */

vi.setConfig({ testTimeout: 120_000 });

let ground: PairGround;
let cluster: number;

async function run(index: number, database: string, ...texts: readonly string[]) {
  const superuser = await ground.probe.account(cluster, 'compute_superuser');
  const address = { ...(await ground.address(cluster, index)), ...superuser, database };
  return withPostgres(address, AbortSignal.timeout(patience.timeout), async (session) => {
    let rows: readonly SqlRow[] = [];
    for (const text of ['SET search_path = public', ...texts]) rows = await session.query(text);
    return rows;
  });
}

async function numberFrom(query: string): Promise<number> {
  const [row = {}] = await ground.probe.rows(`SELECT (${query}) AS n`);
  return numberOf(row, 'n');
}

/** Takes a snapshot. @returns its trial for one database */
async function snapshot(): Promise<(database: string) => Promise<string | null>> {
  const [node = expect.fail()] = (await ground.probe.cluster(cluster)).comps;
  const epoch = await numberFrom('SELECT epoch FROM kluster_leadership');
  const secret = await machineSecret(ground.installation.home);
  const agent = new AgentClient({
    hostaddr: node.hostaddr,
    port: node.agentPort,
    secret,
    epoch: () => epoch,
  });
  const { user } = await ground.probe.account(cluster, 'application');
  const {
    parts: [globals = expect.fail(), ...parts],
    postgresMajor,
  } = await agent.snapshotDefinitions(node.instanceId, user);
  const topology = JSON.stringify({ ...(await ground.probe.topology(node)), metadata: null });
  return (database) => {
    const items = globals.items.filter(
      ({ source }) => !/(?:CREATE|ALTER) DATABASE/.test(source) || source.includes(`"${database}"`),
    );
    const own = [{ ...globals, items }, ...parts.filter((part) => part.database === database)];
    return agent.trySnapshot(node.instanceId, { parts: own, postgresMajor, topology });
  };
}

beforeAll(async () => {
  ground = await PairGround.start('127.0.235');
  cluster = await ground.createCluster({ shards: '1' });
  await run(0, 'postgres', 'CREATE ROLE boss', 'CREATE ROLE clerk');
}, 240_000);
afterAll(() => ground?.close());

it("runs no user's function as a superuser when it reads a materialized view", async ({ onTestFinished }) => {
  await run(0, 'postgres', 'CREATE DATABASE rights OWNER boss');
  onTestFinished(async () => {
    await run(0, 'postgres', 'DROP DATABASE rights');
  });
  await run(
    0,
    'rights',
    'SET ROLE boss',
    `CREATE FUNCTION lowest() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
       IF has_table_privilege('pg_catalog.pg_authid', 'SELECT') THEN RAISE 'it runs as the superuser %', current_user; END IF; RETURN 0; END $$`,
    "CREATE TYPE mood AS ENUM ('glad')",
    "CREATE MATERIALIZED VIEW own AS SELECT 1 AS n, 'glad'::mood",
    'CREATE INDEX ON own (n) WHERE n > lowest()',
  );
  expect(await (await snapshot())('rights')).toBeNull();
});

describe('a node made from the compacted log', () => {
  const refusals = new Map<string, string>();
  /** By database. */
  const failures = new Map<string, string>();

  async function define({ name, database, ...one }: Case, phase: 'before' | 'after'): Promise<void> {
    if (refusals.has(name) || failures.has(database)) return;
    await run(0, database, ...(one[phase] ?? [])).catch((error: unknown) =>
      refusals.set(name, String(error)),
    );
  }

  beforeAll(async () => {
    const { installation, probe } = ground;
    const databases = new Set(cases.map(({ database }) => database));
    for (const database of databases) await run(0, 'postgres', `CREATE DATABASE "${database}" OWNER boss`);
    for (const one of cases) await define(one, 'before');
    const trial = await snapshot();
    for (const database of databases) {
      const failure = await trial(database).catch(String);
      if (failure === null) continue;
      failures.set(database, failure);
      await run(0, 'postgres', `DROP DATABASE "${database}"`);
    }
    await ground.sql(cluster, 'CREATE VIEW churn AS SELECT 1; DROP VIEW churn;'.repeat(400));
    await probe.change('DELETE FROM kluster_all_ddl_snapshots');
    const retain = (definitionDays: number): Promise<void> =>
      installation.restartManagerWith({ retention: { definitionDays } });
    await retain(4 / 86_400);
    const log = definitionLogTable((await probe.cluster(cluster)).name);
    await vi.waitUntil(
      async () => (await numberFrom(`SELECT COUNT(*) FROM ${log} WHERE sql_src LIKE '%churn%'`)) === 0,
      { timeout: 200_000, interval: 1000 },
    );
    await retain(0);
    for (const one of cases) await define(one, 'after');
    // No node can use it, and it is too recent for the job to take another.
    await probe.change('UPDATE kluster_all_ddl_snapshots SET postgres_major = 99');
    await ground.done('add_comps', { cluster_id: cluster, comps: 1 });
  }, 900_000);

  it.for(cases.map((one) => [one.name, one] as const))(
    'has %s',
    async ([name, { database, query, mayFailTrial }]) => {
      expect(refusals.get(name), 'the DDL of the case').toBeUndefined();
      const failure = failures.get(database);
      if (failure !== undefined) expect(mayFailTrial, failure).toBe(true);
      else expect(await run(1, database, query).catch(String)).toEqual(await run(0, database, query));
    },
  );
});
