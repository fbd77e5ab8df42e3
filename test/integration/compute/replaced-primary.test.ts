import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { HostPort } from '../../../src/base/core/model.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { FreezingProxy } from '../../support/fakes/freezing-proxy.ts';

let node: ComputeNode;
let admin: Client;
let generation = 1;
/** The address of the compute node in its topology. It decides whether shards are on another machine. */
let ownAddress = '';

beforeAll(async () => {
  node = await startComputeNode(22_430, ['autovacuum=off']);
  admin = await node.session();
  await admin.query('CREATE TABLE one (id int PRIMARY KEY) WITH (shard = 1)');
  await admin.query('CREATE TABLE two (id int PRIMARY KEY) WITH (shard = 2)');
  await admin.query('CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id)');
  for (const shard of [1, 2]) {
    const [from, to] = [shard * 1000, (shard + 1) * 1000];
    await admin.query(
      `CREATE TABLE parts_${String(shard)} PARTITION OF parts FOR VALUES FROM (${String(from)}) TO (${String(to)})
         WITH (shard = ${String(shard)})`,
    );
    await admin.query(`INSERT INTO parts SELECT generate_series(${String(from)}, ${String(from + 9)})`);
  }
});

/** Tells the compute node the new primary of shard 2, as a failover does. */
async function moveShard({ hostaddr: host, port }: HostPort, nodeIds = [2]): Promise<void> {
  generation += 1;
  const shards = node.topology.shards.map((shard) =>
    shard.id === 2
      ? { ...shard, nodes: nodeIds.map((id) => ({ id, host, port, primary: id === 2 })) }
      : shard,
  );
  const comps = node.topology.comps.map((comp) => ({ ...comp, host: ownAddress }));
  await admin.query('SELECT kluster.set_topology($1)', [
    JSON.stringify({ ...node.topology, generation, shards, comps }),
  ]);
}

interface Shard {
  readonly proxy: FreezingProxy;
  /** The server stops answering, but its connections stay open. */
  freeze(): void;
  /** The result of a statement that waits for the frozen server, after another one has become the primary. */
  afterFailover<T>(statement: Promise<T>, session: Client): Promise<T>;
}

async function shardThatFreezes(): Promise<Shard> {
  const server = node.shards[1];
  if (server === undefined) throw new Error('no such shard');
  const proxy = await FreezingProxy.start(server);
  onTestFinished(() => proxy.stop());
  await moveShard(proxy.at);
  return {
    proxy,
    freeze: () => proxy.freeze(),
    async afterFailover(statement, session) {
      statement.catch(() => undefined);
      await expect.poll(() => waitsForShard(session), { timeout: 10_000 }).toBe(true);
      await moveShard(server);
      return statement;
    },
  };
}

const processOf = (session: Client): unknown => ('processID' in session ? session.processID : undefined);

async function waitsForShard(session: Client): Promise<boolean> {
  const { rows } = await admin.query<{ waits: boolean }>(
    "SELECT wait_event_type = 'Extension' OR wait_event = 'AppendReady' AS waits FROM pg_stat_activity WHERE pid = $1",
    [processOf(session)],
  );
  return rows[0]?.waits === true;
}

/** A session with connections to both shards. */
async function connectedSession(): Promise<Client> {
  const session = await node.session();
  await session.query('SELECT FROM one');
  await session.query('SELECT FROM two');
  return session;
}

// Without the new topology, sessions would wait for the silent connection forever.
describe.each([
  { where: 'on the same machine', address: '127.0.0.1', firstRow: 0 },
  // Encrypted connections, which the client library reads in another way.
  { where: 'on another machine', address: '127.0.0.2', firstRow: 100 },
])('a session that waits for a replaced primary $where', ({ address, firstRow }) => {
  beforeAll(() => {
    ownAddress = address;
  });

  it('has its single statement done by the new one', async () => {
    const shard = await shardThatFreezes();
    const [reader, writer] = [await connectedSession(), await connectedSession()];
    shard.freeze();
    const written = writer.query('INSERT INTO two VALUES ($1)', [firstRow + 11]);
    written.catch(() => undefined);
    await expect.poll(() => waitsForShard(writer), { timeout: 10_000 }).toBe(true);
    const read = reader.query('SELECT FROM two WHERE id < 0');
    expect(await shard.afterFailover(read, reader)).toMatchObject({ rowCount: 0 });
    expect(await written).toMatchObject({ rowCount: 1 });
  });

  it('reads the rest of a partitioned table from the new one', async () => {
    const shard = await shardThatFreezes();
    const session = await connectedSession();
    shard.freeze();
    const read = await shard.afterFailover(session.query('SELECT id FROM parts'), session);
    expect(read.rowCount).toBe(20);
  });

  it('can be cancelled', async () => {
    await shardThatFreezes();
    const session = await connectedSession();
    await session.query('SET statement_timeout = 300');
    const sleeping = session.query("SELECT * FROM kluster.query_on_shard(2, 'SELECT SLEEP(60)')");
    await expect(sleeping).rejects.toMatchObject({ code: '57014' });
  });

  it('loses its transaction with one error, and continues', async () => {
    // Different rows each time, because hanging transactions keep their locks on the server that becomes the
    // primary.
    for (const [index, sql] of [
      'INSERT INTO two VALUES (9)',
      'SELECT id FROM parts UNION ALL SELECT id FROM two',
    ].entries()) {
      const row = firstRow + index;
      const shard = await shardThatFreezes();
      const session = await connectedSession();
      await session.query('BEGIN');
      await session.query('INSERT INTO one VALUES ($1)', [row]);
      await session.query('INSERT INTO two VALUES ($1)', [row]);
      shard.freeze();
      await expect(shard.afterFailover(session.query(sql), session)).rejects.toMatchObject({
        code: '08006',
        message: expect.stringContaining('no longer the primary'),
        hint: 'Run the transaction again.',
      });
      await session.query('ROLLBACK');
      for (const table of ['one', 'two'])
        expect(await session.query(`SELECT FROM ${table} WHERE id = $1`, [row])).toMatchObject({
          rowCount: 0,
        });
    }
  });

  it('gets an error that the result of its commit is unknown', async () => {
    const shard = await shardThatFreezes();
    const session = await connectedSession();
    await session.query('BEGIN');
    await session.query('INSERT INTO two VALUES ($1)', [firstRow + 14]);
    shard.freeze();
    await expect(shard.afterFailover(session.query('COMMIT'), session)).rejects.toMatchObject({
      code: '08007',
    });
    expect(await session.query('SELECT FROM two WHERE id = $1', [firstRow + 14])).toMatchObject({
      rowCount: 0,
    });
  });
});

it('an index is built on the new primary if the old one stops answering', async () => {
  const shard = await shardThatFreezes();
  const session = await connectedSession();
  const waiting =
    "SELECT ID AS id FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for table metadata%'";
  const server = node.shards[1] ?? expect.fail('no such shard');
  const { hostaddr, port, user, password } = server.options('mysql');
  await withMysql({ hostaddr, port, user, password }, AbortSignal.timeout(30_000), async (mysql) => {
    await mysql.query('LOCK TABLES `postgres_$$_public`.parts_2 READ');
    const created = session.query('CREATE INDEX CONCURRENTLY backwards ON parts_2 (id DESC)');
    created.catch(() => undefined);
    await expect.poll(() => mysql.query(waiting), { timeout: 10_000, interval: 10 }).toHaveLength(1);
    shard.freeze();
    // The server is the same one, so the first statement would build the index too.
    const first = (await mysql.query(waiting))[0]?.['id'];
    await moveShard(server);
    const isRepeated = async () => (await mysql.query(waiting)).some((row) => row['id'] !== first);
    await expect.poll(isRepeated, { timeout: 10_000, interval: 10 }).toBe(true);
    await mysql.query('UNLOCK TABLES');
    await created;
    const index = "SELECT 1 FROM information_schema.STATISTICS WHERE INDEX_NAME = 'backwards'";
    expect(await mysql.query(index)).toHaveLength(1);
  });
});

it('a long build asks for a copy of the table only if a replica would repeat it', async () => {
  const server = node.shards[1] ?? expect.fail('no such shard');
  const session = await node.session();
  await session.query(
    'SET kluster.small_table_rows = 0; SET kluster.long_build_rows = 0; SET kluster.online_rewrites_only = on',
  );
  await moveShard(server, [2, 3]);
  await expect(session.query('CREATE INDEX ON parts_2 (id)')).rejects.toMatchObject({
    detail: 'No manager or agent has answered.',
  });
  await moveShard(server);
  await session.query('CREATE INDEX ON parts_2 (id)');
});

it('a long build in a block lets others read, and a foreign key leaves its index to the manager', async () => {
  const server = node.shards[1] ?? expect.fail('no such shard');
  const session = await node.session();
  await session.query(`CREATE TABLE tall WITH (shard = 2) AS SELECT 1 AS a, 2000 AS b, 1 AS c;
    SET kluster.small_table_rows = 0; SET kluster.long_build_rows = 0`);
  const notices: unknown[] = [];
  session.on('notice', ({ message }) => notices.push(message));
  await moveShard(server, [2, 3]);
  await session.query('BEGIN; CREATE UNIQUE INDEX ON tall (a)');
  expect((await (await node.session()).query('SELECT a FROM tall')).rows).toEqual([{ a: 1 }]);
  await session.query('COMMIT');
  await expect(session.query('INSERT INTO tall VALUES (1)')).rejects.toMatchObject({ code: '23505' });
  await expect(
    session.query('ALTER TABLE tall ADD FOREIGN KEY (c) REFERENCES parts_2'),
  ).rejects.toMatchObject({ code: '23503' });
  await session.query('ALTER TABLE tall ADD FOREIGN KEY (b) REFERENCES parts_2');
  const indexes = await session.query('SELECT kluster.query_on_shard(2, $1)', [
    "SHOW INDEX FROM `postgres_$$_public`.tall WHERE Column_name = 'b'",
  ]);
  expect([notices, indexes.rows]).toEqual([
    ['a failover must wait while the replicas repeat the build of an index on table "tall"'],
    [],
  ]);
  await session.query('DROP TABLE tall');
});

it.for([1, 1001])(
  'a lost request of an index build does not overwrite a later change of row %i',
  async (id) => {
    ownAddress = '127.0.0.1';
    const { proxy } = await shardThatFreezes();
    const session = await node.session();
    await session.query('CREATE TABLE late (id int PRIMARY KEY, n int) WITH (shard = 2)');
    await session.query('INSERT INTO late SELECT generate_series(1, $1::int), 1', [id]);
    const deliver = proxy.holdBack(new RegExp(`UPDATE .*late.* = \\(?${String(id)}\\)? THEN`, 'u'));
    await session.query('CREATE INDEX ON late (abs(n))');
    await session.query('UPDATE late SET n = 2 WHERE id = $1', [id]);
    await deliver();
    const { rows } = await session.query(
      "SELECT missing::int, wrong::int FROM kluster.check_indexes('late')",
    );
    await session.query('DROP TABLE late');
    expect(rows).toEqual([{ missing: 0, wrong: 0 }]);
  },
);

it('a statement can be cancelled while the shard accepts no further encrypted connection', async () => {
  ownAddress = '127.0.0.2';
  const { proxy } = await shardThatFreezes();
  const [holder, waiting] = [await connectedSession(), await connectedSession()];
  await holder.query('INSERT INTO two VALUES (500)');
  await holder.query('BEGIN; SELECT FROM two WHERE id = 500 FOR UPDATE');
  await waiting.query("BEGIN; SELECT FROM two; SET LOCAL statement_timeout = '300ms'");
  // The shard is asked to stop the statement through another connection.
  proxy.onlyGreet();
  await expect(waiting.query('DELETE FROM two WHERE id = 500')).rejects.toMatchObject({ code: '57014' });
});

it('a timer of the session does not break the TLS handshake with a distant shard', async () => {
  ownAddress = '127.0.0.2';
  const { proxy } = await shardThatFreezes();
  proxy.delay(30);
  const session = await node.session();
  // The statistics worker has such a timer.
  const timer = setInterval(() => process.kill(Number(processOf(session)), 'SIGALRM'), 5);
  onTestFinished(() => clearInterval(timer));
  expect((await session.query('SELECT id FROM parts WHERE id = 2000')).rows).toEqual([{ id: 2000 }]);
});

it('a statement is repeated if its connection breaks during the TLS handshake', async () => {
  ownAddress = '127.0.0.2';
  const { proxy } = await shardThatFreezes();
  const session = await node.session();
  const handshakeRecord = '\x16\x03\x03';
  proxy.loseNextAnswer(handshakeRecord);
  expect((await session.query('SELECT id FROM parts WHERE id = 2000')).rows).toEqual([{ id: 2000 }]);
});

it('a session obeys statement_timeout after a commit that had to wait for a new primary', async () => {
  const { proxy } = await shardThatFreezes();
  const session = await node.session();
  await session.query('BEGIN; INSERT INTO one VALUES (900); INSERT INTO two VALUES (900)');
  const { hostaddr, port, user, password } = node.metadata.options('mysql');
  // The lock holds the decision back, so that the shard is lost between its XA PREPARE and its XA COMMIT.
  const { committing } = await withMysql(
    { hostaddr, port, user, password },
    AbortSignal.timeout(30_000),
    async (mysql) => {
      await mysql.query('FLUSH TABLES WITH READ LOCK');
      const started = session.query('COMMIT');
      const deciding =
        "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT INTO %commit_log%'";
      await expect.poll(() => mysql.query(deciding), { timeout: 10_000 }).toHaveLength(1);
      await proxy.stop();
      return { committing: started };
    },
  );
  const rowsIn = async (table: 'one' | 'two') =>
    (await admin.query(`SELECT FROM ${table} WHERE id = 900`)).rowCount;
  await expect.poll(() => rowsIn('one'), { timeout: 10_000 }).toBe(1);
  // The backend tries five times per second.
  await sleep(300);
  await moveShard(node.shards[1] ?? expect.fail('no such shard'));
  await committing;
  expect(await rowsIn('two')).toBe(1);
  await session.query('SET statement_timeout = 50');
  await expect(session.query('SELECT pg_sleep(5)')).rejects.toMatchObject({ code: '57014' });
});

it('DDL and commits on two shards work while the topology changes all the time', async () => {
  const session = await node.session();
  const done = new AbortController();
  const change = async () => {
    while (!done.signal.aborted) await moveShard(node.shards[1] ?? expect.fail('no such shard'));
  };
  const changing = change();
  try {
    for (let id = 910; id < 925; id += 1) {
      await session.query(`CREATE TABLE made_${id} (id serial PRIMARY KEY) WITH (shard = 1)`);
      await session.query(`INSERT INTO made_${id} DEFAULT VALUES; INSERT INTO two VALUES (${id})`);
    }
  } finally {
    done.abort();
    await changing;
  }
  expect((await session.query('SELECT FROM two WHERE id BETWEEN 910 AND 924')).rowCount).toBe(15);
});

it('a replaced topology stays in memory until the next statement', async () => {
  const session = await connectedSession();
  const copies = "SELECT count(*)::int AS n FROM pg_backend_memory_contexts WHERE name = 'kluster topology'";
  await moveShard(node.shards[1] ?? expect.fail('no such shard'));
  expect(await session.query(`SELECT FROM one; ${copies}`)).toMatchObject([{}, { rows: [{ n: 2 }] }]);
  expect((await session.query(copies)).rows).toEqual([{ n: 1 }]);
});
