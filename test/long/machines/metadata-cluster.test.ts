import { randomUUID } from 'node:crypto';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { serverAccess } from '../../../src/control/cli/server-access.ts';
import type { StatusJson } from '../../../src/base/core/api/rest-types.ts';
import { readChannel } from '../../../src/base/engines/mysql/replication/channel.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { answered } from '../../chaos/support/answered.ts';
import { heardOn, isFree, patiently, valueOf } from '../../support/clusters/cluster-messages.ts';
import { expectHealthy, isIdle } from '../../support/healthy.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { stealHome } from '../../support/managers/stolen-home.ts';

const network = '127.0.59';
const password = 'An0ther-Secret';
const jobMs = 300_000;

let installation: TestInstallation;

type MetadataNode = StatusJson['metadata']['nodes'][number];

const metadata = async (): Promise<StatusJson['metadata']> => (await installation.client.status()).metadata;

async function primary(): Promise<MetadataNode> {
  const found = (await metadata()).nodes.find(({ role }) => role === 'source');
  if (found === undefined) throw new Error('the metadata cluster has no primary');
  return found;
}

function kill({ pid }: MetadataNode): void {
  if (pid === null) throw new Error('the server does not run');
  process.kill(pid, 'SIGKILL');
}

const at = ({ hostaddr, port }: MetadataNode): string => `${hostaddr}_${String(port)}`;

async function application(index = 0): Promise<Client> {
  const comp = (await installation.client.status()).clusters[0]?.comps[index];
  if (comp === undefined) throw new Error('there is no compute node');
  const client = new Client({
    host: comp.hostaddr,
    port: comp.port,
    user: 'abc',
    password,
    database: 'postgres',
  });
  await client.connect();
  return client;
}

/** Runs statements in sequence until it is stopped, and records all errors. */
class Work {
  readonly errors: string[] = [];
  turns = 0;
  #isStopped = false;
  readonly #running: Promise<void>;

  constructor(work: (turn: number) => Promise<unknown>) {
    this.#running = this.#run(work);
    // After a failed test, its errors would come without a pause, and keep the process busy for ever.
    onTestFinished(() => this.stop());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(work: (turn: number) => Promise<unknown>): Promise<void> {
    while (!this.#isStopped) {
      this.turns += 1;
      await work(this.turns).catch((error: unknown) => {
        this.errors.push(String(error));
      });
    }
  }
}

/** Clients for everything that needs the metadata. */
async function begin([defining, inserting, committing]: readonly [Client, Client, Client], prefix = '') {
  await defining.query(`CREATE TABLE ${prefix}numbered (id bigserial PRIMARY KEY, word text)`);
  await defining.query(`CREATE TABLE ${prefix}one (id int PRIMARY KEY) WITH (shard = 1)`);
  await defining.query(`CREATE TABLE ${prefix}two (id int PRIMARY KEY) WITH (shard = 2)`);
  return {
    definitions: new Work((turn) => {
      const define = () => defining.query(`CREATE TABLE ${prefix}made_${String(turn)} (id int PRIMARY KEY)`);
      // The lock of DDL is lost with the old primary. A session may then be told that nothing was executed.
      return define().catch((error: unknown) => {
        if (!String(error).includes('the DDL was not executed')) throw error;
        return define();
      });
    }),
    inserts: new Work(() => inserting.query(`INSERT INTO ${prefix}numbered (word) VALUES ('x')`)),
    commits: new Work((turn) => {
      const id = String(turn);
      return committing.query(
        `BEGIN; INSERT INTO ${prefix}one VALUES (${id}); INSERT INTO ${prefix}two VALUES (${id}); COMMIT`,
      );
    }),
    renames: new Work((turn) =>
      installation.client.submit({
        job_type: 'rename_cluster',
        paras: { cluster_id: '1', nick_name: `turn ${String(turn)}` },
      }),
    ),
  };
}

async function expectNoErrors(works: Readonly<Record<string, Work>>): Promise<void> {
  for (const work of Object.values(works)) await work.stop();
  const errors = Object.entries(works).map(([name, work]) => [name, work.errors]);
  expect(errors).toEqual(Object.keys(works).map((name) => [name, []]));
}

/** As if the machine was set up anew since then. */
async function knowAnotherKeyOf({ hostaddr }: { readonly hostaddr: string }): Promise<void> {
  const signal = AbortSignal.timeout(30_000);
  const access = await serverAccess(installation.home, { metadata: true }, signal);
  const { affectedRows } = await withMysql(access, signal, (session) =>
    session.execute(
      `UPDATE kunlun_metadata_db.kluster_known_keys one JOIN kunlun_metadata_db.kluster_known_keys other
          SET one.public_key = other.public_key WHERE one.owner = ? AND other.owner = ?`,
      [hostaddr, `${network}.12`],
    ),
  );
  expect(affectedRows).toBe(1);
}

/** Also waits for the rebuild of a former primary, which keeps the manager busy. */
const expectWhole = (withinMs: number): Promise<void> =>
  answered(withinMs, () => expectHealthy(installation.client, withinMs, isIdle));

beforeAll(async () => {
  const layout = { network, machines: 3, metadataOnMachine: true };
  installation = await TestInstallation.start(await scratchDirectory(), layout);
  await installation.done('create_cluster', {
    ha_mode: 'no_rep',
    shards: '2',
    nodes: '1',
    comps: '1',
    dbcfg: '1',
    computer_password: password,
  });
}, jobMs);

afterAll(async () => {
  try {
    await expectWhole(120_000);
  } finally {
    await installation.close();
  }
}, jobMs);

describe('the metadata cluster', () => {
  it(
    'gets replicas while its server continues to run',
    async () => {
      const before = await primary();
      expect(await installation.emit({ job_type: 'get_meta_mode' })).toMatchObject({
        attachment: { mode: 'no_rep' },
      });
      const { steps } = await installation.done('add_nodes', { cluster_id: '-1', nodes: '2' });
      // Both copy the only server, which serves one at a time. The other one waits, and does not fail meanwhile.
      const copies = steps.filter(({ title }) => title.startsWith('copy the data'));
      expect(copies.map(({ attempt }) => attempt)).toEqual([1, 1]);
      expect(await primary()).toEqual(before);
      expect(await installation.emit({ job_type: 'get_meta_mode' })).toMatchObject({
        attachment: { mode: 'rbr' },
      });
      const summary = await installation.emit({ job_type: 'get_meta_summary' });
      expect(summary).toMatchObject({
        attachment: {
          list_meta: [
            { hostaddr: before.hostaddr, status: 'online', master: 'true' },
            { status: 'online', master: 'false' },
            { status: 'online', master: 'false' },
          ],
        },
      });
      await expect.poll(async () => (await metadata()).state, { timeout: 30_000 }).toBe('healthy');
    },
    jobMs,
  );

  it(
    'loses its primary while definitions, sequences and a job are at work, and none of them fails',
    async () => {
      const sessions = await Promise.all([application(), application(), application()]);
      const works = await begin(sessions);
      const holder = await application();
      await holder.query('SELECT pg_advisory_lock(1)');
      const job = await installation.submit('add_comps', { cluster_id: '1', comps: '1' });
      const before = await primary();
      kill(before);
      await expect.poll(async () => at(await primary()), { timeout: 30_000 }).not.toBe(at(before));
      expect((await installation.ended(job, jobMs)).status).toBe('done');
      await expectNoErrors(works);
      const [session] = sessions;
      const count = async (sql: string): Promise<number> => (await session.query(sql)).rowCount ?? 0;
      expect(await count('SELECT id FROM one JOIN two USING (id)')).toBe(works.commits.turns);
      expect(await count(String.raw`SELECT FROM pg_tables WHERE tablename LIKE 'made\_%'`)).toBe(
        works.definitions.turns,
      );
      const added = await application(1);
      expect(await isFree(added, 1)).toBe(false);
      for (const client of [...sessions, holder, added]) await client.end();
      await expectWhole(120_000);
    },
    jobMs,
  );

  it(
    'keeps the advisory locks and listeners of two compute nodes when it loses its primary',
    async () => {
      const [holder, rival] = [await application(), await application(1)];
      const heard = await heardOn(rival, 'news');
      await holder.query('SELECT pg_advisory_lock(2)');
      kill(await primary());
      await holder.query("NOTIFY news, 'meanwhile'");
      expect(await isFree(rival, 2)).toBe(false);
      expect(await valueOf(holder, 'SELECT pg_advisory_unlock(2)')).toBe(true);
      await expect.poll(() => heard, patiently).toEqual(['meanwhile']);
      for (const client of [holder, rival]) await client.end();
      await expectWhole(120_000);
    },
    jobMs,
  );

  it(
    'and everything else works on while all secrets are replaced, and the old ones open nothing afterwards',
    async () => {
      const thief = await stealHome(installation.home);
      const [machine] = installation.machines;
      if (machine === undefined) throw new Error('there is no machine');
      const agent = { hostaddr: machine.hostaddr, port: 35_002 };
      const opened = async (): Promise<readonly boolean[]> => [
        await thief.commands(agent),
        ...(await Promise.all((await metadata()).nodes.map((node) => thief.logsIn(node)))),
      ];
      expect(await opened()).toEqual([true, true, true, true]);
      const stolen = await Promise.all((await metadata()).nodes.map((node) => thief.enter(node)));

      await knowAnotherKeyOf(machine);
      const refused = await installation.run('rotate_secrets', {});
      expect(refused.error?.message).toContain(`kluster machine invite ${machine.hostaddr}`);
      await installation.client.inviteMachine(machine.hostaddr);

      const sessions = await Promise.all([application(), application(), application()]);
      const works = await begin(sessions, 'meanwhile_');
      const job = await installation.ended(await installation.submit('rotate_secrets', {}), jobMs);
      await expectNoErrors(works);
      for (const client of sessions) await client.end();
      expect(job).toMatchObject({ status: 'done', notes: [] });
      expect(await opened()).toEqual([false, false, false, false]);
      expect(stolen.map((isOpen) => isOpen())).toEqual([false, false, false]);
      await expectWhole(60_000);
    },
    jobMs,
  );

  it(
    'leaves a node with transactions that cannot be saved to the operator; meanwhile it replaces no secrets, but moves its primary',
    async () => {
      const before = await primary();
      const signal = AbortSignal.timeout(30_000);
      const access = await serverAccess(installation.home, { metadata: true }, signal);
      await withMysql(access, signal, (session) =>
        session.query(`SET GLOBAL gtid_purged = '+${randomUUID()}:1'`),
      );
      await installation.stopAgent(before.hostaddr);
      kill(before);
      await expect.poll(async () => at(await primary()), { timeout: 30_000 }).not.toBe(at(before));
      await installation.startAgent(before.hostaddr);
      await expect
        .poll(async () => (await metadata()).reason, { timeout: 60_000 })
        .toMatch(/discard_unsaved/);

      const refused = await installation.run('rotate_secrets', {});
      expect(refused.error?.message).toMatch('no secret was replaced');
      expect(refused.error?.message).toMatch(`${before.hostaddr}:${String(before.port)}`);

      await installation.done('manual_switch', { cluster_id: '-1', master_hostaddr: at(await primary()) });
      const source = await withMysql(access, AbortSignal.timeout(30_000), readChannel);
      expect(source, 'the node must keep its data as they are').toBeNull();

      await installation.done('rebuild_node', {
        cluster_id: '-1',
        rb_nodes: [{ hostaddr: before.hostaddr, port: String(before.port) }],
        discard_unsaved: '1',
      });
      await expectWhole(120_000);
    },
    jobMs,
  );

  it(
    'moves its primary with a job that is recorded there',
    async () => {
      const before = await primary();
      const paras = { cluster_id: '-1', master_hostaddr: at(before) };
      await installation.done('manual_switch', paras);
      expect(at(await primary())).not.toBe(at(before));
      await expectWhole(60_000);
    },
    jobMs,
  );

  it(
    'finds its primary again when the manager starts without it',
    async () => {
      const before = await primary();
      await installation.stopManager();
      await installation.stopAgent(before.hostaddr);
      kill(before);
      await installation.startManager();
      expect(at(await primary())).not.toBe(at(before));
      await installation.startAgent(before.hostaddr);
      await expectWhole(120_000);
    },
    jobMs,
  );

  it(
    'waits for one replica again after it had four nodes',
    async () => {
      const before = new Set((await metadata()).nodes.map(at));
      await installation.done('add_nodes', { cluster_id: '-1', nodes: '1' });
      const added = (await metadata()).nodes.find((node) => !before.has(at(node)));
      const { hostaddr, port } = added ?? expect.fail('no node was added');
      await installation.done('delete_node', { cluster_id: '-1', hostaddr, port: String(port) });
      // The doctor compares the setting of the primary with the level.
      await expectWhole(60_000);
    },
    jobMs,
  );

  it(
    'removes a node, but not the last replica',
    async () => {
      const [first, second] = (await metadata()).nodes.filter(({ role }) => role === 'replica');
      if (first === undefined || second === undefined) throw new Error('it has lost nodes');
      const paras = ({ hostaddr, port }: MetadataNode) => ({
        cluster_id: '-1',
        hostaddr,
        port: String(port),
      });
      await installation.done('delete_node', paras(first));
      expect((await metadata()).nodes).toHaveLength(2);
      await expect(installation.submit('delete_node', paras(second))).rejects.toThrow('with two nodes');
    },
    jobMs,
  );
});
