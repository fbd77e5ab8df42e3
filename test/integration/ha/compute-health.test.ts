import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ComputeNode, StorageNode } from '../../../src/base/core/model.ts';
import { alterSystem } from '../../../src/base/engines/postgres/settings.ts';
import { readShardIdentity } from '../../../src/base/engines/postgres/shards.ts';
import { numberOf, textOf } from '../../../src/base/engines/sql.ts';
import { CatalogProbe, eventually, type ProbedShard } from '../../support/catalog/catalog-probe.ts';
import { loadOfManagement } from '../../support/catalog/metadata-load.ts';
import { TestInstallation } from '../../support/installation.ts';
import { onMetadata } from '../../support/nothing-left.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let installation: TestInstallation;
let probe: CatalogProbe;
let id = 0;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.29',
    machines: 1,
  });
  probe = await CatalogProbe.open(installation.home);
  const shape = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1' };
  const job = await installation.done('create_cluster', shape);
  id = Number(job.attachment?.['cluster_id']);
  // The health check runs as a superuser, and would fail if it took this for the built-in function.
  await probe.onCompute(await comp(), (session) =>
    session.query(`CREATE FUNCTION public.pg_stat_get_activity(text) RETURNS TABLE (backend_type text)
      LANGUAGE plpgsql AS $$ BEGIN RAISE 'called'; END $$`),
  );
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function comp(): Promise<ComputeNode> {
  const [only] = (await probe.cluster(id)).comps;
  return only ?? expect.fail('there is no compute node');
}

async function shard(index: number): Promise<ProbedShard> {
  return (await probe.cluster(id)).shards[index] ?? expect.fail('there is no such shard');
}

async function reads({ name }: ProbedShard): Promise<boolean> {
  const identity = await probe.onCompute(
    await comp(),
    (session) => readShardIdentity(session, name),
    'compute_superuser',
  );
  return identity?.shardName === name;
}

async function health(): Promise<number> {
  const { hostaddr, port } = await comp();
  return (await fetch(`http://${hostaddr}:${String(port + 2)}/health`)).status;
}

const becomes = (status: ComputeNode['status']): Promise<void> =>
  eventually(async () => expect((await comp()).status).toBe(status), 60_000);

async function computeAccount(at: StorageNode, state: 'LOCK' | 'UNLOCK'): Promise<void> {
  await probe.onStorage(at, (session) => session.query(`ALTER USER 'kluster_compute'@'%' ACCOUNT ${state}`));
}

/** Changes the topology, like every change of the cluster; returns when the compute node has it. */
async function changeTopology(): Promise<void> {
  await onMetadata(installation, (session) =>
    session.execute('UPDATE kluster_topology SET generation = generation + 1 WHERE cluster_id = ?', [id]),
  );
  await eventually(async () => {
    const [row] = await probe.rows(
      `SELECT CAST(wanted.generation - applied.generation AS SIGNED) AS missing
         FROM kluster_topology AS wanted JOIN kluster_topology_applied AS applied
           ON applied.comp_node_id = ? WHERE wanted.cluster_id = ?`,
      [(await comp()).id, id],
    );
    expect(row === undefined ? 'none' : numberOf(row, 'missing')).toBe(0);
  });
}

const control = (at: StorageNode | ComputeNode, verb: string) =>
  installation.run('control_instance', {
    hostaddr: at.hostaddr,
    port: String(at.port),
    control: verb,
    cluster_id: String(id),
  });

describe('an idle manager', () => {
  it('sends at most ten statements a second to the metadata server, on open connections', async () => {
    // The loops still read what the creation of the cluster has changed.
    await eventually(async () => {
      const { perSecond, connections, statements } = await loadOfManagement(probe, 5000);
      expect(perSecond, statements).toBeLessThanOrEqual(10);
      expect(connections, statements).toBe(0);
    });
  });

  it('is woken by a request of a compute node', async () => {
    const kills = () =>
      probe
        .onMetadata((session) => session.query("SHOW GLOBAL STATUS LIKE 'Com_kill'"))
        .then(([row = {}]) => numberOf(row, 'Value'));
    const before = await kills();
    await probe.onCompute(
      await comp(),
      (session) => session.query('UPDATE pg_shard_node SET ro_weight = 3'),
      'compute_superuser',
    );
    expect(await kills()).toBeGreaterThan(before);
  });
});

describe('a compute node that runs but cannot read a shard', { timeout: 180_000 }, () => {
  it('is inactive until it can, also after topology changes and restarts', async () => {
    const { primary, ...second } = await shard(1);
    expect((await comp()).status).toBe('active');
    await probe.onCompute(
      await comp(),
      (session) => alterSystem(session, 'work_mem', '7MB'),
      'compute_superuser',
    );
    await computeAccount(primary, 'LOCK');
    await becomes('inactive');
    await expect.poll(health, { timeout: 60_000 }).toBe(503);
    await changeTopology();
    expect((await comp()).status).toBe('inactive');
    const restarted = await control(await comp(), 'restart');
    expect(restarted.status).toBe('failed');
    expect(restarted.error?.message).toContain('cannot read shard_2');
    expect((await comp()).status).toBe('inactive');
    await computeAccount(primary, 'UNLOCK');
    await becomes('active');
    await expect.poll(health).toBe(200);
    expect(await reads({ primary, ...second })).toBe(true);
  });

  it('stays active if the manager cannot read the shard either', async () => {
    const { primary, ...second } = await shard(1);
    expect((await control(primary, 'stop')).status).toBe('done');
    await changeTopology();
    expect((await control(await comp(), 'restart')).status).toBe('done');
    expect((await comp()).status).toBe('active');
    expect((await control(primary, 'start')).status).toBe('done');
    await eventually(async () => expect(await reads({ primary, ...second })).toBe(true));
    expect((await comp()).status).toBe('active');
  });
});

it('a new compute node gets the variables of the last one, which does not answer', async () => {
  await control(await comp(), 'stop');
  await installation.done('add_comps', { cluster_id: String(id), comps: '1' });
  const added = (await probe.cluster(id)).comps[1] ?? expect.fail('no new compute node');
  expect(await probe.onCompute(added, (session) => session.query('SHOW work_mem'))).toEqual([
    { work_mem: '7MB' },
  ]);
});

describe('a machine without its agent', () => {
  it('is offline, but keeps the state set by the operator', async () => {
    const [machine] = installation.machines;
    if (machine === undefined) throw new Error('there is no machine');
    await installation.done('set_machine', { hostaddr: machine.hostaddr, node_stats: 'idle' });
    await installation.stopAgent(machine.hostaddr);
    const seen = async () => {
      const [shown] = (await installation.client.status()).machines;
      const rows = await probe.rows(
        "SELECT DISTINCT node_stats AS state FROM server_nodes WHERE hostaddr <> 'pseudo_server_useless'",
      );
      return { status: shown?.status, states: rows.map((row) => textOf(row, 'state')) };
    };
    await eventually(
      async () => expect(await seen()).toEqual({ status: 'offline', states: ['idle'] }),
      60_000,
    );
    await installation.startAgent(machine.hostaddr);
    await eventually(
      async () => expect(await seen()).toEqual({ status: 'online', states: ['idle'] }),
      60_000,
    );
  });
});
