import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { StorageNode } from '../../src/base/core/model.ts';
import type { SqlSession } from '../../src/base/engines/sql.ts';
import type { CatalogProbe } from './catalog/catalog-probe.ts';
import type { TestInstallation } from './installation.ts';

/** Checks which DDL works while the job moves the table `here` of `shard`. */
export async function expectOwnDefinition(own: SqlSession, job: number, shard: number): Promise<void> {
  for (const statement of [
    'ALTER TABLE here ADD COLUMN early int',
    'DROP TABLE here',
    'CREATE TABLE pointing (id int REFERENCES here)',
  ])
    await expect(own.query(statement), statement).rejects.toMatchObject({
      sqlState: '55006',
      message: expect.stringContaining(`job ${String(job)} is moving table "here"`),
    });
  // Other tables with the same name are no reason to end the move.
  await own.query(
    `CREATE SCHEMA apart; CREATE TABLE apart.here (here int) WITH (shard = ${String(shard)});
     ALTER TABLE apart.here ADD COLUMN later int; DROP SCHEMA apart CASCADE`,
  );
}

/** Checks that a move of the table `here` is refused for what somebody has done directly in MySQL. */
export async function expectObstacles(
  installation: TestInstallation,
  probe: CatalogProbe,
  cluster: number,
): Promise<void> {
  const [from, to] = (await probe.cluster(cluster)).shards;
  // The replica may become the primary during the move.
  const [source, later] = [from?.primary, to?.replicas[0]];
  const paras = {
    cluster_id: cluster,
    src_shard_id: from?.id,
    dst_shard_id: to?.id,
    table_list: 'postgres.public.here',
  };
  const on = (node: StorageNode | undefined, statement: string) =>
    probe.onStorage(node ?? expect.fail('there is no such node'), (session) => session.query(statement));
  const table = '`postgres_$$_public`.by_hand';
  await on(later, 'SET GLOBAL binlog_transaction_compression = ON');
  await on(source, `CREATE TABLE ${table} (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES here (id))`);
  try {
    const { error_info: text } = await installation.emit({
      version: '1.0',
      job_type: 'expand_cluster',
      paras,
    });
    expect(text).toContain('binlog_transaction_compression must be OFF');
    expect(text).toMatch(/public\.here.*a foreign key in MySQL links it to postgres_\$\$_public\.by_hand/);
  } finally {
    await on(later, 'SET GLOBAL binlog_transaction_compression = OFF');
    await on(source, `DROP TABLE ${table}`);
  }
}

/** Names of the files in which the agents store their operations. */
export async function storedOperations({ machines }: TestInstallation): Promise<readonly string[]> {
  const names = machines.map(({ stateDirectory }) => readdir(join(stateDirectory, 'operations')));
  return (await Promise.all(names)).flat();
}

/** Statements that create tables with unusual names, columns and relations on a shard. */
export function unusualTables(shard: number): readonly string[] {
  const place = `WITH (shard = ${String(shard)})`;
  return [
    `CREATE TABLE "We$ird Näme" (id serial PRIMARY KEY, j jsonb, t timestamptz, u uuid, n numeric(30,10), b bytea, a int[],
       g int GENERATED ALWAYS AS (length(s)) STORED, s text, gone int, f double precision) ${place}`,
    `INSERT INTO "We$ird Näme" (j, t, u, n, b, a, s, gone, f)
       SELECT '{"a": [1, 2.50, null]}', now(), gen_random_uuid(), i / 7.0, decode('00ff27', 'hex'), ARRAY[i, NULL], 'ß' || i, i, i / 3.0
         FROM generate_series(1, 500) i`,
    'ALTER TABLE "We$ird Näme" DROP COLUMN gone',
    `CREATE TABLE large (id int PRIMARY KEY, v text) ${place}`,
    "INSERT INTO large SELECT i, repeat('x', 2000) FROM generate_series(1, 5000) i",
    `CREATE TABLE post (id int PRIMARY KEY, email text, tags text[], code inet UNIQUE) ${place}`,
    'CREATE UNIQUE INDEX ON post (lower(email))',
    `INSERT INTO post VALUES (1, 'Ä@example.org', '{a,"é b"}', '::1')`,
    `CREATE TABLE keyless (a int, b text) ${place}`,
    "INSERT INTO keyless VALUES (1, 'x'), (1, 'x'), (NULL, NULL)",
    `CREATE TABLE parted (id int, v text) PARTITION BY RANGE (id)`,
    `CREATE TABLE parted_1 PARTITION OF parted FOR VALUES FROM (0) TO (10) ${place}`,
    `CREATE TABLE parted_2 PARTITION OF parted FOR VALUES FROM (10) TO (20) ${place}`,
    "INSERT INTO parted SELECT i, 'v' || i FROM generate_series(0, 19) i",
    `CREATE TABLE people (id int PRIMARY KEY, boss int REFERENCES people) ${place}`,
    'CREATE TABLE pets (id int PRIMARY KEY, owner int REFERENCES people ON DELETE CASCADE)',
    'INSERT INTO people VALUES (1, NULL), (2, 1); INSERT INTO pets VALUES (1, 1), (2, 2)',
  ];
}

/** Waits until a move copies files, pauses it, and resumes it. Returns when it copies again. */
export async function pauseCopyOfFiles(
  installation: TestInstallation,
  paras: { readonly cluster_id: string; readonly move_id: string },
): Promise<void> {
  const patience = { timeout: 120_000 };
  const copies = async () =>
    (await storedOperations(installation)).join().includes(`move-${paras.move_id}-take-tables`);
  const notes = async () => (await installation.client.job(Number(paras.move_id))).notes.join();
  await expect.poll(copies, patience).toBe(true);
  await installation.client.submit({ job_type: 'pause_move', paras });
  await expect.poll(notes, patience).toContain('paused until resume_move');
  expect(await copies()).toBe(false);
  await installation.client.submit({ job_type: 'resume_move', paras });
  await expect.poll(copies, patience).toBe(true);
}
