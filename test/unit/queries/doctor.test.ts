import { describe, expect, it } from 'vitest';
import { compare } from '../../../src/control/queries/doctor/compare.ts';
import { finding, type Finding } from '../../../src/control/queries/doctor/findings.ts';
import { settledCheck } from '../../../src/control/queries/doctor/doctor.ts';
import {
  catalog,
  job,
  other,
  reported,
  status,
  withAgent,
  withCatalog,
  withComp,
  withInstances,
  withNode,
} from './changed-facts.ts';
import { certificateCases } from './doctor-certificate-cases.ts';
import { cases } from './doctor-cases.ts';
import { healthyFacts, view } from './healthy-facts.ts';

describe('the doctor', () => {
  it('finds nothing where nothing differs', () => {
    expect(compare(healthyFacts)).toEqual({ findings: [], notices: [], unseen: [] });
  });

  it.each([...cases, ...certificateCases])('names %s', (_case, facts, what, where) => {
    const { findings } = compare(facts);
    expect(findings.map((found) => [found.what, found.where])).toEqual([[what, where]]);
    expect(findings[0]?.why).not.toBe('');
    expect(findings[0]?.to_do).not.toBe('');
  });

  it('names every node when two are primaries', () => {
    const { findings } = compare(withNode(1, { node: { memberState: 'source' } }));
    expect(findings.map(({ what }) => what)).toContain('roles');
  });

  it('names limits that are too low for the sessions of the compute nodes', () => {
    const facts = withComp({}, { limits: { connections: 200, highest: 3010, preparedTransactions: 100 } });
    expect(compare({ ...facts, metadataConnections: 4000 }).findings.map(({ why }) => why)).toEqual([
      'max_connections of the metadata server is 4000, but the 3000 sessions of the compute nodes need 6200',
      'max_prepared_transactions is 100, but max_connections is 200',
    ]);
  });

  it.each([
    [['9.0.0'], []],
    [['9.7.4', '9.0.0'], ['notice version_unused']],
    [['9.0.1'], ['notice version_replaced', 'notice version_unused']],
    [['9.7.4'], ['version_missing', 'notice version_unused']],
  ])('compares the version of a server with %j on its machine', (versions, names) => {
    const installed = versions.map((version) => ({ version, directory: '/opt' }));
    const engines = { mysql: { version: '', directory: '', ...installed[0], installed } };
    const { findings, notices } = compare(
      withAgent(1, ({ answer }) => ({ answer: answer && { ...answer, engines } })),
    );
    expect([...findings.map(({ what }) => what), ...notices.map(({ what }) => `notice ${what}`)]).toEqual(
      names,
    );
  });

  it.each([
    ['/opt/mysql-9.0.0', []],
    ['/opt/mysql-9.0.0-build2', ['libraries_replaced']],
  ])('compares the program of a server with the build %s', (directory, names) => {
    const build = { version: '9.0.0', directory };
    const engines = { mysql: { ...build, installed: [build] } };
    const started = { program: '/opt/mysql-9.0.0/bin/mysqld' };
    const { notices } = compare(
      withAgent(1, ({ answer }) => ({
        answer: answer && {
          ...answer,
          engines,
          instances: answer.instances.map((view) => ({ ...view, ...started })),
        },
      })),
    );
    expect(notices.map(({ what }) => what)).toEqual(names);
  });

  it('reports what could not be checked', () => {
    const facts = withAgent(1, () => ({ answer: null, failure: 'connection refused' }));
    expect(compare(facts)).toEqual({
      findings: [],
      notices: [],
      unseen: [{ where: 'machine 10.0.0.2', why: 'connection refused' }],
    });
  });

  it('agrees with the console: it names its troubles, but none twice', () => {
    const trouble = {
      clusterId: 7,
      health: 'degraded',
      state: 'primary_degraded',
      reason: 'too few',
    } as const;
    const degraded = { ...trouble, where: 'shard_1' };
    const suspended = { ...degraded, state: 'failover_suspended' };
    expect(compare({ ...healthyFacts, troubles: [degraded, suspended] }).findings).toMatchObject([
      { what: 'not_healthy', where: 'cluster 7 shard_1', why: 'primary_degraded: too few' },
    ]);
    const known = compare({ ...withNode(1, { answer: null }), troubles: [degraded] });
    expect(known.findings.map(({ what }) => what)).not.toContain('not_healthy');
    const busy = { ...withCatalog({ jobs: [job] }), troubles: [degraded] };
    expect(compare(busy).findings).toEqual([]);
  });

  it('accepts a stopped node, unless it runs', () => {
    const stopped = withNode(1, { ...status('manual_stop'), answer: null });
    const off = reported(1).map(
      (one) => ({ ...one, pid: null, state: 'stopped', desired: 'stopped' }) as const,
    );
    const agents = withInstances(1, off).agents;
    expect(compare({ ...stopped, agents }).findings).toEqual([]);
    const running = compare(withNode(1, status('manual_stop'))).findings;
    expect(new Set(running.map(({ what }) => what))).toEqual(new Set(['instance_running']));
  });

  it('accepts fewer acknowledgements for a degraded shard', () => {
    const degraded = withNode(0, { answer: { acknowledgements: 0 } });
    const shards = degraded.shards.map((shard) => ({ ...shard, degraded: true }));
    expect(compare({ ...degraded, shards }).findings).toEqual([]);
  });

  it('ignores objects that a job is changing', () => {
    const changing = { ...withNode(1, status('creating')), agents: withInstances(1, []).agents };
    const facts = { ...changing, catalog: { ...catalog, jobs: [job], logTables: [] } };
    expect(compare(facts).findings).toEqual([]);
  });

  it('ignores new objects of create_cluster before they have a row', () => {
    const making = withInstances(1, [...reported(1), view(other)]);
    const jobs = [{ ...job, jobType: 'create_cluster', locks: [] }];
    expect(compare({ ...making, catalog: { ...catalog, jobs } }).findings).toEqual([]);
  });

  it('tells whether a node outside of its group can join again', () => {
    const serverUuid = '00000000-0000-0000-0000-0000000000ff';
    const found = (gtids: string): readonly string[] => {
      const online = withNode(0, { answer: { groupState: 'ONLINE' } });
      const shards = online.shards.map((shard) => ({
        ...shard,
        cluster: { ...shard.cluster, haMode: 'mgr' as const },
        nodes: shard.nodes.map((seen, index) =>
          index === 1 && seen.answer !== null
            ? { ...seen, answer: { ...seen.answer, groupState: 'OFFLINE' as const, serverUuid, gtids } }
            : seen,
        ),
      }));
      const { findings } = compare({ ...online, shards });
      return findings.filter(({ where }) => where.endsWith('node 10.0.0.2:57001')).map(({ what }) => what);
    };
    expect(found('')).toEqual(['group_member']);
    expect(found(`${serverUuid}:1`)).toEqual(['errant_transactions']);
  });

  it('uses the primary elected by a group', () => {
    const [first] = healthyFacts.shards;
    if (first === undefined) throw new Error('no shard');
    const group = first.nodes.map(({ node }, index) => ({
      hostaddr: node.hostaddr,
      port: node.port,
      serverUuid: '',
      state: 'ONLINE' as const,
      primary: index === 1,
    }));
    const nodes = first.nodes.map((observed) => ({
      ...observed,
      answer: observed.answer === null ? null : { ...observed.answer, group, groupState: 'ONLINE' as const },
    }));
    const cluster = { ...first.cluster, haMode: 'mgr' as const };
    const facts = { ...withCatalog({ nodeMap: [] }), shards: [{ ...first, cluster, nodes }] };
    expect(compare(facts).findings.map(({ what, where }) => `${what} ${where}`)).toEqual([
      'roles cluster 7 shard_1 node 10.0.0.1:57001',
      'roles cluster 7 shard_1 node 10.0.0.2:57001',
    ]);
  });
});

describe('the repeated checks of the doctor', () => {
  const at = (where: string, why = 'x'): Finding => finding('route', where, why);

  async function lasting(...checks: (readonly Finding[])[]): Promise<readonly Finding[]> {
    const check = async () => ({ findings: checks.shift() ?? [] });
    return (await settledCheck(check, () => Promise.resolve())).findings;
  }

  it('report only differences that are found twice', async () => {
    expect(await lasting([at('a')], [at('a', 'y'), at('b')])).toEqual([at('a', 'y')]);
    expect(await lasting([at('a')], [at('b')], [])).toEqual([]);
  });

  it('report a difference that has replaced another one', async () => {
    expect(await lasting([at('a')], [at('b')], [at('b')])).toEqual([at('b')]);
  });

  it('end, and are not clean, if each one finds another difference', async () => {
    expect(await lasting([at('a')], [at('b')], [at('c')], [at('d')], [at('e')])).toEqual([at('d')]);
  });
});
