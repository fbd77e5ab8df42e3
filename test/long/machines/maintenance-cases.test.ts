import { readdir } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterJson, JobJson } from '../../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { nodesOf } from '../../../src/base/core/nodes-of.ts';
import { pause } from '../../../src/base/core/timing.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { identityOf, processTree, sendSignal } from '../../../src/base/system/process-identity.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { storagePath } from '../../support/scratch.ts';
import { expectTransfers } from '../../support/standby/transfers.ts';
import { at } from '../../support/tours/node-stages.ts';
import { loginAt, one, patiently, sqlAt, Tour, type Stage } from '../../support/tours/tour.ts';

const timeout = 900_000;

/** An installation with four machines, and a cluster whose writers avoid the first one. */
function fleet(network: string, shape: (host: (index: number) => string) => JsonObject) {
  const host = (index: number): string => `${network}.${String(11 + index)}`;
  let tour: Tour;
  beforeAll(async () => {
    tour = await Tour.start({ network, machines: 4 });
    const defaults = { shards: '1', comps: '2', computer_iplists: [0, 1].map(host) };
    tour.id = String((await tour.createCluster({ ...defaults, ...shape(host) })).cluster_id);
    await tour.createBank();
    tour.writable = tour.writable.filter(({ hostaddr }) => hostaddr !== host(0));
  }, timeout);
  afterAll(() => tour?.end());
  const serversOn = async (index: number) => {
    const { shards, comps, proxies } = await tour.cluster();
    return [...shards.flatMap(({ nodes }) => nodes), ...comps, ...proxies].filter(
      ({ hostaddr }) => hostaddr === host(index),
    );
  };
  return {
    host,
    serversOn,
    test: (name: string, run: Stage['run']) =>
      it(name, { timeout }, () => tour.pass({ name, jobTypes: [], run })),
    ended: async (jobType: string, paras: JsonObject): Promise<JobJson> =>
      tour.installation.ended(await tour.submit(jobType, paras), timeout),
    preview: (jobType: string, index: number) =>
      tour.client.preview({ job_type: jobType, paras: { hostaddr: host(index) } }),
    strike: async (index: number): Promise<void> => {
      const pids = (await serversOn(index)).flatMap(({ pid }) => pid ?? []);
      await tour.installation.killAgent(host(index));
      for (const pid of pids) process.kill(pid, 'SIGKILL');
    },
  };
}

const hostsOf = ({ shards }: ClusterJson): readonly string[] =>
  shards.flatMap(({ nodes }) => nodes.map(({ hostaddr }) => hostaddr)).toSorted();

describe('three nodes with poolers', () => {
  const { host, test, preview, serversOn, strike } = fleet('127.0.241', (of) => ({
    ha_mode: 'rbr',
    nodes: '3',
    install_pooler: '1',
    storage_iplists: [0, 1, 2].map(of),
  }));

  test('the last pooler keeps its machine, and a pooler that was stopped before stays stopped', async (tour) => {
    const pooler = one((await tour.cluster()).proxies.find(({ hostaddr }) => hostaddr === host(1)));
    await tour.done('control_instance', { ...at(pooler), control: 'stop' });
    await expect(preview('drain_machine', 0)).rejects.toThrow('would have no pooler');
    await tour.done('drain_machine', { hostaddr: host(1) });
    await tour.done('return_machine', { hostaddr: host(1) });
    expect((await serversOn(1)).map(({ status }) => status)).toEqual(['active', 'active', 'manual_stop']);
    await tour.done('control_instance', { ...at(pooler), control: 'start' });
  });

  test('a copy of a node holds up the drain', async (tour) => {
    const copy = await tour.submit('add_nodes', { cluster_id: tour.id, nodes: '1', pv_limit: '1' });
    await expect(preview('drain_machine', 0)).rejects.toThrow(`job ${copy} copies a node`);
    await tour.client.cancel(copy);
    await tour.installation.ended(copy);
  });

  test('a node that runs on a drained machine counts for nothing; a return outlasts a late reboot', async (tour) => {
    await tour.done('drain_machine', { hostaddr: host(0) });
    await tour.done('control_instance', { ...at(one((await serversOn(0))[0])), control: 'start' });
    await expect(preview('drain_machine', 2)).rejects.toThrow('needs 2 working nodes, and would have 1');
    const id = await tour.submit('return_machine', { hostaddr: host(0) });
    await tour.installation.when(id, 'begun', ({ steps }) => steps[0]?.state === 'done');
    await tour.installation.killAgent(host(0));
    // Longer than a job waits for an agent.
    await pause(25_000);
    await tour.installation.startAgent(host(0));
    await tour.succeeded(id);
    expect((await serversOn(0)).map(({ status }) => status)).toEqual(['active', 'active', 'active']);
  });

  test('a server is not deleted while the successor that an earlier job has made is stopped', async (tour) => {
    const before = new Set((await tour.cluster()).comps.map(({ comp_id: id }) => id));
    const paras = { hostaddr: host(0), to: [host(2)], partial: '1' };
    const faults = { mode: 'fail:delete_comp:prepare:before', file: '' };
    const { job } = await tour.installation.survive('replace_machine', paras, faults);
    expect(job.error?.kind).toBe('machine_not_replaced');
    const successor = one((await tour.cluster()).comps.find(({ comp_id: id }) => !before.has(id)));
    await tour.done('control_instance', { ...at(successor), control: 'stop' });
    await expect(preview('replace_machine', 0)).rejects.toThrow(`its successor on ${host(2)} does not work`);
    await tour.change('delete_comp', { comp_id: successor.comp_id });
    // Another node on that machine is no successor.
    await tour.change('add_comps', { comps: '1', computer_iplists: [host(2)] });
    const other = one((await tour.cluster()).comps.find(({ comp_id: id }) => !before.has(id)));
    await tour.done('control_instance', { ...at(other), control: 'stop' });
    await preview('replace_machine', 0);
    await tour.change('delete_comp', { comp_id: other.comp_id });
  });

  test('the setting keeps what a request does not name', async (tour) => {
    await expect(tour.ask('set_healing', { at_once: '4' })).rejects.toThrow('required while healing is off');
    await tour.ask('set_healing', { after: '30m', pv_limit: '100M' });
    expect(await tour.ask('set_healing', { at_once: '4' })).toEqual({
      after: '1800',
      at_once: '4',
      pv_limit: '100',
    });
    await tour.ask('set_healing', { after: '0' });
  });

  test('without the machine of the archiving node, another one archives, and an alarm names the command', async (tour) => {
    await tour.done('create_backup_storage', { name: 'disk', stype: 'LOCAL', path: await storagePath() });
    const { id, primary, nodes } = await tour.shard();
    const archiver = one(nodes.find(({ hostaddr }) => hostaddr === host(0)));
    // The first replica archives.
    const other = one(nodes.find(({ hostaddr }) => hostaddr === host(2)));
    expect(nodes.indexOf(archiver)).toBeLessThan(2);
    if (primary !== other)
      await tour.change('manual_switch', {
        shard_id: id,
        master_hostaddr: `${primary.hostaddr}:${primary.port}`,
        assign_hostaddr: `${other.hostaddr}:${other.port}`,
      });
    await tour.change('manual_backup_cluster', { urgent: '1' });
    await strike(0);
    const since = Date.now() + 5000;
    const storedUntil = async () => Date.parse((await tour.cluster()).shards[0]?.archive?.stored_until ?? '');
    await expect.poll(storedUntil, patiently).toBeGreaterThan(since);
    const message = async () =>
      (await tour.client.alarms({ lasting: true })).alarms.find(({ type }) => type === 'failover_impossible')
        ?.message;
    await expect
      .poll(message, patiently)
      .toMatch(new RegExp(`shard_1 of cluster 1.*kluster machine replace ${host(0)}`));
    await tour.installation.startAgent(host(0));
    await tour.done('return_machine', { hostaddr: host(0) });
  });

  test('a replica that was deleted unseen stops replicating, and its compute node harms nothing', async (tour) => {
    const [node, comp] = await serversOn(0);
    const probe = await CatalogProbe.open(tour.installation.home);
    const record = one(
      (await probe.cluster(Number(tour.id))).shards
        .flatMap(({ primary, replicas }) => [primary, ...replicas])
        .find(({ port }) => port === node?.port),
    );
    const onNode = (sql: string) => probe.onStorage(record, (session) => session.query(sql));
    try {
      const { id, primary } = await tour.shard();
      if (primary.hostaddr === host(0))
        await tour.change('manual_switch', {
          shard_id: id,
          master_hostaddr: `${primary.hostaddr}:${primary.port}`,
        });
      await tour.installation.killAgent(host(0));
      const refusal = () => preview('replace_machine', 0).then(() => '', String);
      await expect.poll(refusal, patiently).toContain('its agent does not answer');
      // The same state as after a cable was pulled and put back, which loopback addresses do not allow.
      await tour.change('delete_node', at(record));
      await tour.change('delete_comp', {
        comp_id: one((await tour.cluster()).comps.find(({ port }) => port === comp?.port)).comp_id,
      });
      await onNode('START REPLICA');
      const receiver = async () => (await onNode('SHOW REPLICA STATUS'))[0]?.['Replica_IO_Running'];
      await expect.poll(receiver, patiently).toBe('No');
      const members = () => probe.rows('SELECT comp_id FROM kluster_all_members');
      await expect.poll(members, patiently).toHaveLength(2);
      // DDL waits for the node only when it has reported its position again, which another of its workers does.
      const positions = () => probe.rows('SELECT comp_id FROM kluster_all_ddl_progress');
      await expect.poll(positions, patiently).toHaveLength(2);
      await tour.sql('CREATE TABLE later (id int PRIMARY KEY)');
      await sqlAt(loginAt(one(comp)), 'INSERT INTO later VALUES (1)');
      expect(await tour.sql('SELECT id FROM later')).toEqual([{ id: 1 }]);
      expect(await members()).toHaveLength(2);
      await tour.installation.startAgent(host(0));
      await expect.poll(() => probe.rows('SELECT * FROM kluster_pending_removals'), patiently).toEqual([]);
      await expect(onNode('SELECT 1')).rejects.toThrow();
      await expect.poll(members, patiently).toHaveLength(1);
    } finally {
      await probe.close();
    }
  });
});

describe('what an operator has set', () => {
  const { host, test, serversOn } = fleet('127.0.252', (of) => ({
    ha_mode: 'rbr',
    nodes: '3',
    storage_iplists: [0, 1, 2].map(of),
  }));

  test('a returned node accepts the connections of a compute node that was added meanwhile', async (tour) => {
    await tour.done('drain_machine', { hostaddr: host(0) });
    await expect(
      tour.change('set_cluster_variable', { machine_type: 'computer', variable: 'work_mem', value: '9MB' }),
    ).rejects.toThrow(`on ${host(0)} is stopped`);
    await tour.installation.killAgent(host(0));
    await tour.change('add_comps', { comps: '1', computer_iplists: [host(2)] });
    await tour.installation.startAgent(host(0));
    await tour.done('return_machine', { hostaddr: host(0) });
    const limits = await Promise.all(
      (await tour.shard()).nodes.map((node) =>
        tour.ask('get_variable', { ...at(node), variable: 'max_connections' }),
      ),
    );
    expect(limits.slice(1)).toEqual([limits[0], limits[0]]);
  });

  test('the successor of an only compute node has the variable that was set just before its death', async (tour) => {
    const { cluster_id: id, comps } = await tour.createCluster({
      shards: '1',
      storage_iplists: [host(2)],
      computer_iplists: [host(3)],
    });
    const setting = { machine_type: 'computer', variable: 'work_mem', value: '9MB' };
    await tour.done('set_cluster_variable', { cluster_id: id, ...setting });
    await tour.ask('set_variable', { ...at(one(comps[0])), variable: 'temp_buffers', value: '7MB' });
    await tour.installation.killAgent(host(3));
    process.kill(one(comps[0]?.pid), 'SIGKILL');
    await tour.done('add_comps', { cluster_id: id, comps: '1', computer_iplists: [host(2)] });
    const successor = loginAt(one((await tour.cluster(String(id))).comps[1]));
    expect(
      await sqlAt(
        successor,
        "SELECT current_setting('work_mem') AS work, current_setting('temp_buffers') AS temp",
      ),
    ).toEqual([{ work: '9MB', temp: '7MB' }]);
    await tour.installation.startAgent(host(3));
    await tour.done('delete_cluster', { cluster_id: id });
  });

  test('a drained machine is replaced, and the successor gets the share of reads', async (tour) => {
    await tour.ask('set_ro_weight', { ...at(one((await serversOn(0))[0])), ro_weight: '-1' });
    await tour.done('drain_machine', { hostaddr: host(0) });
    await tour.done('replace_machine', { hostaddr: host(0) });
    const probe = await CatalogProbe.open(tour.installation.home);
    tour.cleanups.push(() => probe.close());
    const weighted = await probe.rows('SELECT hostaddr, ro_weight FROM shard_nodes WHERE ro_weight <> 0');
    expect(weighted).toEqual([{ hostaddr: host(3), ro_weight: -1 }]);
    await tour.expectHealthy();
  });
});

describe('a group', () => {
  const { host, test, preview, strike } = fleet('127.0.242', (of) => ({
    ha_mode: 'mgr',
    nodes: '3',
    storage_iplists: [0, 1, 2].map(of),
  }));

  test('is drained one machine at a time, and a dead member is replaced', async (tour) => {
    await tour.done('drain_machine', { hostaddr: host(0) });
    await expect(preview('drain_machine', 2)).rejects.toThrow('needs 2 working nodes');
    await tour.done('return_machine', { hostaddr: host(0) });
    await strike(0);
    await expect.poll(async () => (await tour.shard()).primary.hostaddr, patiently).not.toBe(host(0));
    await tour.done('replace_machine', { hostaddr: host(0) });
    expect(hostsOf(await tour.cluster())).toEqual([1, 2, 3].map(host));
    await tour.expectHealthy();
    // It is no longer registered.
    await tour.installation.startAgent(host(0));
    await expect.poll(() => readdir(tour.installation.machine(host(0)).dataDirectory), patiently).toEqual([]);
  });
});

describe('two nodes', () => {
  const { host, test, ended, preview, strike } = fleet('127.0.245', (of) => ({
    ha_mode: 'rbr',
    nodes: '3',
    storage_iplists: [0, 2, 3].map(of),
  }));

  test('need force for a drain, and get a new replica while commits wait', async (tour) => {
    const third = one((await tour.shard()).replicas.find(({ hostaddr }) => hostaddr !== host(0)));
    await tour.change('delete_node', at(third));
    await expect(preview('drain_machine', 0)).rejects.toThrow('would stop');
    await tour.done('drain_machine', { hostaddr: host(0), force: '1', duration: '1' });
    await strike(0);
    await tour.ask('set_healing', { after: '10' });
    await expect
      .poll(async () => nodesOf([await tour.cluster()]).map(({ hostaddr }) => hostaddr), patiently)
      .not.toContain(host(0));
    await tour.installation.startAgent(host(0));
    await tour.expectHealthy();
    expect((await tour.client.machines()).filter(({ absence }) => absence !== undefined)).toEqual([]);
    await tour.ask('set_healing', { after: '0' });
  });

  test('force drains a primary that nobody can take over', async (tour) => {
    const { primary, replicas } = await tour.shard();
    const index = Number(one(replicas[0]).hostaddr.split('.')[3]) - 11;
    await strike(index);
    expect((await ended('drain_machine', { hostaddr: primary.hostaddr, force: '1' })).error).toBeNull();
    await tour.installation.startAgent(host(index));
    await tour.done('return_machine', { hostaddr: primary.hostaddr });
  });
});

describe('shards without replicas', () => {
  const { host, test, ended, preview, strike } = fleet('127.0.246', (of) => ({
    shards: '2',
    storage_iplists: [0, 2].map(of),
  }));

  test('of a dead machine are named as missing, with the compute node that needs them', async (tour) => {
    await strike(0);
    const refusal = () => preview('replace_machine', 0).then(String, String);
    await expect.poll(refusal, patiently).toMatch(/restore a backup.*of its cluster must work first/);
    await tour.installation.startAgent(host(0));
    await tour.expectHealthy();
  });

  test('get the row locks of a lost compute node back, and its alarm outlasts the leader', async (tour) => {
    const comp = one((await tour.cluster()).comps.find(({ hostaddr }) => hostaddr === host(0)));
    await tour.sql('CREATE TABLE held AS SELECT 0 AS n');
    const alarms = async () =>
      (await tour.client.alarms({ lasting: true })).alarms.filter(({ type }) => type === 'machine_offline');
    await withPostgres(loginAt(comp), AbortSignal.timeout(timeout), async (holder) => {
      await holder.query('BEGIN; UPDATE public.held SET n = 10');
      await tour.installation.killAgent(host(0));
      // As after a power cut, its connections stay open.
      const processes = processTree(one(identityOf(one(comp.pid))));
      for (const frozen of processes) sendSignal(frozen, 'SIGSTOP');
      try {
        await sqlAt(one(tour.writable[0]), "SET lock_timeout = '100s'", 'UPDATE public.held SET n = n + 1');
      } finally {
        for (const frozen of processes) sendSignal(frozen, 'SIGCONT');
      }
      await expect(holder.query('COMMIT')).rejects.toThrow();
    });
    expect(await tour.sql('TABLE held')).toEqual([{ n: 1 }]);
    await expect.poll(alarms, patiently).toHaveLength(1);
    const before = await alarms();
    await tour.installation.killManager();
    await tour.installation.startManager();
    // Longer than the first check of alarms.
    await pause(15_000);
    expect(await alarms()).toEqual(before);
    await tour.installation.startAgent(host(0));
    await tour.expectHealthy();
  });

  test('keep their compute nodes, as long as one has local rows or a shard is down', async (tour) => {
    const probe = await CatalogProbe.open(tour.installation.home);
    tour.cleanups.push(() => probe.close());
    const comp = one(
      (await probe.cluster(Number(tour.id))).comps.find(({ hostaddr }) => hostaddr === host(0)),
    );
    const locally = (sql: string) =>
      probe.onCompute(
        comp,
        (session) => session.query(`SET kluster.local_ddl = on; ${sql}`),
        'compute_superuser',
      );
    await locally('CREATE TABLE public.mine AS SELECT 1');
    await expect(preview('replace_machine', 0)).rejects.toThrow('only this node has the local table');
    await locally('DROP TABLE public.mine');
    const { primary } = await tour.shard();
    const before = await locally('SELECT pg_postmaster_start_time()::text');
    await tour.done('control_instance', { ...at(primary), control: 'stop' });
    const job = await ended('rebuild_comp', { cluster_id: tour.id, comp_id: comp.id });
    await tour.done('control_instance', { ...at(primary), control: 'start' });
    expect(job.error?.message).toContain('repair its shard first');
    expect(await locally('SELECT pg_postmaster_start_time()::text')).toEqual(before);
  });

  test('of a living machine lose no row, also if an earlier move has left old tables', async (tour) => {
    const { shards } = await tour.cluster();
    const [here, there] = [0, 2].map(
      (index) => one(shards.find(({ nodes }) => nodes[0]?.hostaddr === host(index))).shard_id,
    );
    const variable = 'sort_buffer_size';
    await tour.change('set_cluster_variable', {
      machine_type: 'storage',
      shard_id: one(here),
      variable,
      value: '524288',
    });
    await tour.sql(`CREATE TABLE moved (id int PRIMARY KEY) WITH (shard = ${here})`);
    await tour.change('expand_cluster', {
      src_shard_id: one(here),
      dst_shard_id: one(there),
      table_list: ['postgres.public.moved'],
      drop_old_table: '0',
    });
    expect(
      (await ended('replace_machine', { hostaddr: host(0) })).notes.filter((note) =>
        note.startsWith('could not'),
      ),
    ).toEqual([]);
    const cluster = await tour.cluster();
    expect([hostsOf(cluster).length, hostsOf(cluster).includes(host(0))]).toEqual([2, false]);
    const successor = one(cluster.shards.find(({ shard_id: id }) => id !== there)?.nodes[0]);
    expect(await tour.ask('get_variable', { ...at(successor), variable })).toMatchObject({ value: '524288' });
    for (const comp of cluster.comps) await expectTransfers(loginAt(comp), tour.acknowledged);
  });
});
