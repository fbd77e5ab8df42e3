import type { Client } from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { startComputeNode } from '../../support/compute-node.ts';
import { startPostgresServer, type PostgresServer } from '../../support/postgres-server.ts';

let publisher: PostgresServer;
let one: Client;

const refusal = { code: '42809', hint: expect.stringContaining('kluster import') as unknown };
const onPublisher = (sql: string) =>
  withPostgres(publisher.address, AbortSignal.timeout(30_000), (session) => session.query(sql));

function subscribe(publication: string, options = 'enabled') {
  const { hostaddr, port, user, password } = publisher.address;
  const connection = one.escapeLiteral(
    `host=${hostaddr} port=${String(port)} user=${user} password=${password} dbname=postgres`,
  );
  return one.query(
    `CREATE SUBSCRIPTION news CONNECTION ${connection} PUBLICATION ${publication} WITH (${options})`,
  );
}

beforeAll(async () => {
  publisher = await startPostgresServer('127.0.0.1', 15_973, { parameters: ['wal_level=logical'] });
  one = await (await startComputeNode(15_974, ['max_worker_processes=24'])).session();
  for (const name of ['plain', 'spread', 'here']) {
    await onPublisher(`CREATE TABLE public.${name} (id int PRIMARY KEY)`);
    await onPublisher(`CREATE PUBLICATION ${name} FOR TABLE public.${name}`);
  }
  await one.query(`CREATE TABLE plain (id int PRIMARY KEY);
    CREATE TABLE spread (id int PRIMARY KEY) WITH (distribute_by = 'id')`);
  await one.query(`SET kluster.local_ddl = on;
    CREATE TABLE here (id int PRIMARY KEY) PARTITION BY LIST (id);
    RESET kluster.local_ddl`);
});
afterAll(() => publisher.stop());

test.for(['spread', 'plain'])(
  'a subscription into the table %s is refused, and leaves no slot',
  async (name) => {
    for (const options of ['enabled', 'create_slot', 'create_slot = false'])
      await expect(subscribe(name, options)).rejects.toMatchObject(refusal);
    expect(await onPublisher('SELECT slot_name FROM pg_replication_slots')).toEqual([]);
    expect((await one.query('SELECT subname FROM pg_subscription')).rows).toEqual([]);
  },
);

test('a subscription into a local table works, and gets no table on a shard later', async () => {
  await subscribe('here');
  await one.query(`SET kluster.local_ddl = on;
    CREATE TABLE here_1 PARTITION OF here FOR VALUES IN (1);
    RESET kluster.local_ddl`);
  await onPublisher('ALTER PUBLICATION here ADD TABLE public.spread');
  await expect(one.query('ALTER SUBSCRIPTION news REFRESH PUBLICATION')).rejects.toMatchObject(refusal);
  await onPublisher('ALTER PUBLICATION here DROP TABLE public.spread');
  for (const statement of [
    'ALTER SUBSCRIPTION news ADD PUBLICATION spread',
    'ALTER SUBSCRIPTION news SET PUBLICATION here, spread',
    'CREATE TABLE here_2 PARTITION OF here FOR VALUES IN (2)',
    'ALTER TABLE here ATTACH PARTITION plain DEFAULT',
  ])
    await expect(one.query(statement), statement).rejects.toMatchObject(refusal);
  await onPublisher('INSERT INTO public.here VALUES (1)');
  await expect.poll(async () => (await one.query('TABLE here')).rowCount, { timeout: 60_000 }).toBe(1);
  await one.query('DROP SUBSCRIPTION news');
});
