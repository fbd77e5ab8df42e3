import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { begunSnapshot } from '../../../src/base/engines/postgres/definitions.ts';
import { numberOf, textOf, type SqlRow, type SqlSession } from '../../../src/base/engines/sql.ts';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { isCompacted } from '../../../src/control/catalog/logs/compaction.ts';
import { storagePath } from '../../support/scratch.ts';
import { PairGround } from '../../support/standby/local-pair.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

/** A compute node that is made from a compacted log answers like the one that has run the DDL. */

vi.setConfig({ testTimeout: 90_000 });

interface Case {
  readonly name: string;
  /** Before and after the compaction; each list in one session of a superuser. */
  readonly before: readonly string[];
  readonly after?: readonly string[];
  readonly query: string;
}

const cases: readonly Case[] = [
  {
    name: 'a revoked privilege in pg_catalog',
    before: ['REVOKE EXECUTE ON FUNCTION pg_sleep_for(interval) FROM PUBLIC'],
    query: "SELECT has_function_privilege('clerk', 'pg_sleep_for(interval)', 'EXECUTE')",
  },
  {
    name: 'a membership that its grantor revokes later',
    before: [
      'CREATE ROLE team',
      'GRANT team TO boss WITH ADMIN OPTION',
      'SET ROLE boss',
      'GRANT team TO clerk',
    ],
    after: ['SET ROLE boss', 'REVOKE team FROM clerk'],
    query: "SELECT pg_has_role('clerk', 'team', 'MEMBER')",
  },
  {
    name: 'a privilege on a parameter that is revoked later with CASCADE',
    before: [
      'GRANT SET ON PARAMETER log_statement TO boss WITH GRANT OPTION',
      'SET ROLE boss',
      'GRANT SET ON PARAMETER log_statement TO clerk',
    ],
    after: ['REVOKE SET ON PARAMETER log_statement FROM boss CASCADE'],
    query: "SELECT has_parameter_privilege('clerk', 'log_statement', 'SET')",
  },
  {
    name: "revoked privileges of the role that is the copy's application role",
    before: [
      'CREATE ROLE copy LOGIN',
      'GRANT ALL ON SCHEMA public TO copy',
      'REVOKE ALL ON SCHEMA public FROM copy',
    ],
    query: "SELECT has_schema_privilege('copy', 'public', 'CREATE')",
  },
  {
    name: 'a materialized view that is refreshed concurrently later',
    before: [
      'CREATE MATERIALIZED VIEW drawn AS SELECT gen_random_uuid() AS id',
      'CREATE UNIQUE INDEX ON drawn (id)',
    ],
    after: ['REFRESH MATERIALIZED VIEW CONCURRENTLY drawn'],
    query: 'SELECT id::text FROM drawn',
  },
  {
    name: 'a renamed sequence and its namesake',
    before: [
      'CREATE SEQUENCE ticket',
      "SELECT setval('ticket', 500000)",
      'ALTER SEQUENCE ticket RENAME TO former',
      'CREATE SEQUENCE ticket',
    ],
    query: "SELECT nextval('former') > 500000 AS former, nextval('ticket') < 500000 AS ticket",
  },
  {
    name: 'default privileges for a later table',
    before: ['CREATE SCHEMA shop', 'ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO clerk'],
    after: ['CREATE TABLE shop.later (n int PRIMARY KEY)'],
    query: "SELECT has_table_privilege('clerk', 'shop.later', 'SELECT')",
  },
  {
    name: 'the settings of a role',
    before: [
      `ALTER ROLE clerk SET search_path = 'a b', "$user"`,
      "ALTER ROLE clerk SET TimeZone = 'Asia/Tokyo'",
    ],
    query: "SELECT rolconfig::text FROM pg_roles WHERE rolname = 'clerk'",
  },
  {
    name: 'an index whose function refuses to run as a superuser, also in the trial',
    before: [
      'CREATE SCHEMA boss AUTHORIZATION boss',
      'SET ROLE boss',
      `CREATE FUNCTION boss.plain(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
         IF has_table_privilege('pg_catalog.pg_authid', 'SELECT') THEN RAISE 'it runs as a superuser'; END IF; RETURN n; END $$`,
      'CREATE MATERIALIZED VIEW boss.own AS SELECT 1 AS n',
      'CREATE INDEX ON boss.own (boss.plain(n))',
    ],
    query: 'TABLE boss.own',
  },
];

const patience = { timeout: 60_000, interval: 300 };
const shortly = { timeout: 15_000, interval: 300 };

let ground: PairGround;
let cluster: number;
let restored: number;
let log: string;
/** By case. A text is an error. */
type Answers = ReadonlyMap<string, readonly SqlRow[] | string>;
let expected: Answers;
const refusals = new Map<string, string>();

async function onNode<Result>(id: number, index: number, work: (session: SqlSession) => Promise<Result>) {
  const comp = (await ground.probe.cluster(id)).comps[index] ?? expect.fail('there is no such compute node');
  return ground.probe.onCompute(comp, work, 'compute_superuser');
}

const run = (id: number, index: number, ...texts: readonly string[]): Promise<readonly SqlRow[]> =>
  onNode(id, index, async (session) => {
    let rows: readonly SqlRow[] = [];
    for (const text of ['SET search_path = public', ...texts]) rows = await session.query(text);
    return rows;
  });

async function define(phase: 'before' | 'after'): Promise<void> {
  for (const one of cases)
    await run(cluster, 0, ...(one[phase] ?? [])).catch((error: unknown) => {
      if (!refusals.has(one.name)) refusals.set(one.name, String(error));
    });
}

async function answersOf(id: number, index: number): Promise<Answers> {
  const answers = new Map<string, readonly SqlRow[] | string>();
  for (const { name, query } of cases) answers.set(name, await run(id, index, query).catch(String));
  return answers;
}

async function count(from: string): Promise<number> {
  const [row = {}] = await ground.probe.rows(`SELECT COUNT(*) AS n FROM ${from}`);
  return numberOf(row, 'n');
}

const retain = (retention: { definitionDays: number } | { jobDays: number }): Promise<void> =>
  ground.installation.restartManagerWith({ retention });

async function compaction(): Promise<string> {
  if ((await count(`${log} WHERE NOT ${isCompacted}`)) === 0) return 'done';
  const text = await readFile(ground.installation.home.managerLog, 'utf8');
  return text.match(/^.*(?:DDL log|snapshot).*$/gm)?.at(-1) ?? 'not begun';
}

beforeAll(async () => {
  ground = await PairGround.start('127.0.239');
  cluster = await ground.createCluster({ shards: '1' });
  restored = await ground.createCluster({ shards: '1', computer_user: 'copy' });
  log = definitionLogTable((await ground.probe.cluster(cluster)).name);
  await run(cluster, 0, 'CREATE ROLE boss', 'CREATE ROLE clerk');
  await run(cluster, 0, 'CREATE TABLE items (id int PRIMARY KEY, n int)', 'CREATE UNIQUE INDEX ON items (n)');
  await define('before');
  await ground.sql(cluster, 'CREATE VIEW public.churn AS SELECT 1; DROP VIEW public.churn;'.repeat(250));
  await retain({ definitionDays: 4 / 86_400 });
  await vi.waitFor(async () => expect(await compaction()).toBe('done'), patience);
  await define('after');
  const atEnd = `kluster_all_ddl_snapshots WHERE cluster_id = ${String(cluster)} AND entry_id = (SELECT MAX(id) FROM ${log})`;
  await vi.waitUntil(() => count(atEnd), patience);
  // Their proofs fail, so that new nodes apply the whole log.
  await ground.probe.change(
    "UPDATE kluster_all_ddl_snapshots SET items = COMPRESS(REPLACE(UNCOMPRESS(items), 'CREATE UNIQUE INDEX', 'CREATE INDEX'))",
    [],
  );
  expected = await answersOf(cluster, 0);
}, 240_000);
afterAll(() => ground?.close());

function compareWith(title: string, make: () => Promise<readonly [number, number]>): void {
  describe(title, () => {
    let answers: Answers;
    beforeAll(async () => {
      const [id, index] = await make();
      answers = await answersOf(id, index);
      expect(await onNode(id, index, begunSnapshot)).toBe(-1);
    }, 180_000);
    for (const { name } of cases)
      it(`has ${name}`, () => {
        expect(refusals.get(name), 'the DDL of the case').toBeUndefined();
        expect(expected.get(name), 'the first node').toHaveLength(1);
        expect(answers.get(name)).toEqual(expected.get(name));
      });
  });
}

compareWith('a restored cluster', async () => {
  await ground.done('create_backup_storage', { name: 'disk', stype: 'LOCAL', path: await storagePath() });
  await ground.done('manual_backup_cluster', { cluster_id: cluster, urgent: 1 });
  await ground.done('cluster_restore', {
    src_cluster_id: cluster,
    dst_cluster_id: restored,
    restore_time: await timeAfterCommits(),
  });
  return [restored, 0];
});

compareWith('a node made from the whole log', async () => {
  await ground.done('add_comps', { cluster_id: cluster, comps: 1 });
  return [cluster, 1];
});

describe('the positions of sequences', () => {
  const positions = (name: string): Promise<number> =>
    count(`kluster_all_shared_sequences WHERE cluster_id = ${String(restored)} AND id LIKE '%.${name}'`);
  const used = (name: string): readonly string[] => [`CREATE SEQUENCE ${name}`, `SELECT nextval('${name}')`];

  beforeAll(() => retain({ jobDays: 4 / 86_400 }), 60_000);

  it('stay for an open transaction, while those of dropped sequences go', async () => {
    await run(restored, 0, ...used('dropped'), 'DROP SEQUENCE dropped');
    expect(await run(restored, 0, "SELECT id FROM kluster.sequences WHERE id LIKE '%.dropped'")).toEqual([]);
    await run(restored, 0, 'GRANT CREATE ON DATABASE postgres TO copy');
    await withPostgres(await ground.address(restored), AbortSignal.timeout(60_000), async (session) => {
      await session.query('BEGIN; CREATE SCHEMA open_work; CREATE SEQUENCE open_work.pending');
      const next = async (): Promise<string> =>
        textOf((await session.query("SELECT nextval('open_work.pending') AS n"))[0] ?? {}, 'n');
      const first = await next();
      await expect.poll(() => positions('dropped'), shortly).toBe(0);
      await session.query('SELECT pg_sleep(5); COMMIT');
      expect(await positions('pending')).toBe(1);
      expect(await next()).not.toBe(first);
    });
  });

  it('stay if only the node has dropped the sequence, and the log has not', async () => {
    await run(restored, 0, ...used('logged'));
    await run(
      restored,
      0,
      "SET application_name = 'psql'",
      'SET kluster.local_ddl = on',
      'DROP SEQUENCE logged',
    );
    // Several rounds.
    await run(restored, 0, "COMMENT ON TABLE items IS 'next'", 'SELECT pg_sleep(4)', 'SELECT pg_sleep(4)');
    expect(await positions('logged')).toBe(1);
  });
});
