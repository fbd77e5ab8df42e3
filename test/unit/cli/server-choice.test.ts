import { describe, expect, test } from 'vitest';
import { chosen, onlyCluster, wantedServer } from '../../../src/control/cli/server-access.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import type { Cluster } from '../../../src/base/core/model.ts';

describe('the server selected on the command line', () => {
  test('is the metadata server, a compute node or a storage node', () => {
    expect(wantedServer({ metadata: true })).toEqual({ kind: 'metadata' });
    expect(wantedServer({ cluster: 'orders', comp: '2' })).toMatchObject({ kind: 'compute', comp: '2' });
    expect(wantedServer({ cluster: '7', shard: '3' })).toMatchObject({
      kind: 'storage',
      cluster: '7',
      shard: '3',
      node: null,
    });
    expect(wantedServer({ cluster: '7', shard: '3', node: '9' })).toMatchObject({ shard: '3', node: '9' });
  });

  test('is the first compute node, or the first shard, when none is named', () => {
    expect(wantedServer({ cluster: 'perf', application: true })).toEqual({
      kind: 'compute',
      cluster: 'perf',
      comp: null,
      application: true,
    });
    expect(wantedServer({ cluster: 'perf', shard: true })).toMatchObject({ kind: 'storage', shard: null });
  });

  test.each([
    [{ cluster: '7', comp: '1', shard: '2' }, 'cannot be combined'],
    [{ cluster: '7', comp: '1', node: '2' }, '--node needs --shard'],
    [{ cluster: '7', node: '2' }, '--node needs --shard'],
    [{ cluster: '7', shard: '1', node: 'x' }, '--node must be'],
    [{ metadata: true, cluster: '7' }, 'cannot be combined'],
    [{ cluster: '7', shard: '1', application: true }, '--application needs a compute node'],
  ])('%o is a mistake', (choice, told) => {
    expect(() => wantedServer(choice)).toThrow(told);
  });
});

test('without --cluster, the only cluster is meant; the error for several lists them', () => {
  const cluster = (id: number, nickName: string): Cluster => ({
    id: clusterId(id),
    name: `cluster_${String(id)}`,
    nickName,
    haMode: 'rbr',
    whenCreated: new Date(0),
  });
  const shop = cluster(1, 'shop');
  expect(wantedServer({})).toEqual({ kind: 'compute', cluster: null, comp: null, application: false });
  expect(onlyCluster([shop])).toBe(shop);
  expect(onlyCluster([shop, cluster(9, 'restore of job 7')])).toBe(shop);
  expect(() => onlyCluster([shop, cluster(4, 'orders')])).toThrow('--cluster: shop (id 1), orders (id 4)');
  expect(() => onlyCluster([])).toThrow('no cluster');
});

describe('one of the servers of a cluster', () => {
  const all = [
    { id: 12, name: 'comp12' },
    { id: 4, name: 'comp4' },
  ];
  const kind = { what: 'compute node', of: 'cluster perf' };

  test('is found by id or name; default: the first one', () => {
    expect(chosen(kind, '12', all).id).toBe(12);
    expect(chosen(kind, 'comp12', all).id).toBe(12);
    expect(chosen(kind, null, all).id).toBe(4);
  });

  test('the error for an unknown one lists the existing ones', () => {
    expect(() => chosen(kind, '1', all)).toThrow(
      'cluster perf has no compute node 1; it has comp4 (id 4), comp12 (id 12)',
    );
  });
});
