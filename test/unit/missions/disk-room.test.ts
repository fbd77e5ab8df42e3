import { describe, expect, test } from 'vitest';
import type { AgentClient } from '../../../src/base/client/agent.ts';
import type { DiskUse, PathSpace } from '../../../src/base/core/agent-protocol.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { instanceId, metadataClusterId, shardId } from '../../../src/base/core/ids.ts';
import type { HostPort, StorageNode } from '../../../src/base/core/model.ts';
import { deadlineError } from '../../../src/base/engines/sql-error.ts';
import type { SqlRow, SqlSession } from '../../../src/base/engines/sql.ts';
import { NodeAccess } from '../../../src/control/catalog/node-access.ts';
import { metadataDemand } from '../../../src/control/missions/add-nodes/metadata-sizing.ts';
import type { Context } from '../../../src/control/missions/clusters/orders.ts';
import { measureSpace } from '../../../src/control/missions/machine/survey.ts';
import { shardDataMb } from '../../../src/control/missions/nodes/disk-use.ts';
import { lackOfRoom } from '../../../src/control/missions/nodes/rebuild-check.ts';
import type { ShardNow } from '../../../src/control/missions/nodes/shard-now.ts';
import type { Placement } from '../../../src/features/backups/missions/restore/placement.ts';
import { requireRoomForImages } from '../../../src/features/backups/missions/restore/room.ts';
import { storageNeed } from '../../../src/features/machines/missions/replace/needs.ts';
import { partly } from '../../support/fakes/partly.ts';

const mebibyte = 2 ** 20;
const id = shardId(1);

const nodeAt = (name: string, port: number, memberState: StorageNode['memberState']) =>
  partly<StorageNode>({ instanceId: instanceId(name), hostaddr: '10.0.0.1', port, shardId: id, memberState });
const [source, target] = [nodeAt('source', 1, 'source'), nodeAt('target', 2, 'replica')];

/** In MiB. */
interface Sizes {
  readonly data: number;
  readonly logs?: number;
}
type ByNode = { readonly source?: Sizes; readonly target?: Sizes };

/** A server without sizes answers, but DDL blocks the question for its size. */
class Servers extends NodeAccess {
  readonly limits: (number | undefined)[] = [];
  readonly #sizes: ByNode;

  constructor(sizes: ByNode) {
    super(new Map());
    this.#sizes = sizes;
  }

  override mysql<T>(
    { port }: HostPort,
    _signal: AbortSignal,
    work: (session: SqlSession) => Promise<T>,
  ): Promise<T> {
    const sizes = port === source.port ? this.#sizes.source : this.#sizes.target;
    const query: SqlSession['query'] = async (text, limit): Promise<SqlRow[]> => {
      if (text === 'SHOW BINARY LOGS') return [{ Log_name: '1', File_size: (sizes?.logs ?? 0) * mebibyte }];
      if (!text.includes('INNODB_TABLESPACES')) return [];
      this.limits.push(limit?.timeoutMs);
      if (sizes === undefined) throw deadlineError('server', 'query', limit?.timeoutMs ?? 0);
      return [{ bytes: sizes.data * mebibyte, logs: '/logs/target/binlog' }];
    };
    const rows: SqlSession['rows'] = (text, _values, limit) => query(text, limit);
    return work({ query, rows, execute: () => expect.fail('a check must change nothing') });
  }
}

const useOf = (name: string, { data, logs = 0 }: Sizes): DiskUse => ({
  dataBytes: data * mebibyte,
  directories: [
    { path: `/${name}/${name}`, bytes: data * mebibyte },
    { path: `/logs/${name}`, bytes: logs * mebibyte },
  ],
});

interface Setting {
  /** An agent without sizes is of an earlier version. */
  readonly files?: ByNode;
  readonly servers?: ByNode;
  /** Each node has its data in the directory with its name. */
  readonly paths?: readonly PathSpace[];
  readonly isAway?: boolean;
}

function shardWith({ files = {}, servers = {}, paths = [], isAway = false }: Setting) {
  const notes: string[] = [];
  const access = new Servers(servers);
  const cluster = { id: metadataClusterId, haMode: 'rbr' } as const;
  const now = { ...partly<ShardNow>({ cluster, primary: source, nodes: [source, target] }), access };
  const diskUse = async (name: string): Promise<DiskUse> => {
    if (isAway) expect.fail('a dead machine was asked');
    const sizes = name === 'source' ? files.source : files.target;
    if (sizes === undefined) throw new KlusterError('bad_request', 'The agent knows no such request');
    return useOf(name, sizes);
  };
  const context = partly<Context>({
    signal: new AbortController().signal,
    note: async (text) => void notes.push(text),
    services: {
      catalog: { shardRecords: { find: async () => now } },
      liveness: { isOnline: () => !isAway, isSilent: () => isAway, instance: () => null },
      shards: { lastDiagnosis: () => null },
      agents: {
        of: () => ({
          diskUse,
          stats: async () => ({ paths: [...paths] }),
          instance: async (name) => ({ datadir: `/${name}/${name}`, engineVersion: '9.7.0' }),
        }),
      },
    },
  });
  return { context, now, notes, limits: access.limits };
}

/** A disk of 1000 MiB with 100 free. */
const disk = (path: string, more: Partial<PathSpace> = {}): PathSpace => ({
  path,
  totalMb: 1000,
  usedMb: 900,
  availableMb: 100,
  ...more,
});

describe('the size of a shard', () => {
  test('is known while DDL blocks its server', async () => {
    const { context, notes, limits } = shardWith({ files: { source: { data: 700, logs: 5000 } } });
    expect(await shardDataMb(context, id)).toBe(700);
    expect([notes, limits]).toEqual([[], []]);
  });

  test.each([false, true])(
    'is told by the server within 15 s if the agent cannot (away: %s)',
    async (isAway) => {
      const { context, notes, limits } = shardWith({ servers: { source: { data: 700 } }, isAway });
      expect(await shardDataMb(context, id)).toBe(700);
      expect([notes, limits]).toEqual([[], [15_000]]);
    },
  );

  test('is told by the server if the agent finds no data', async () => {
    const { context } = shardWith({ files: { source: { data: 0 } }, servers: { source: { data: 700 } } });
    expect(await shardDataMb(context, id)).toBe(700);
  });

  test('stops no job if it is unknown, but the job says so', async () => {
    const { context, notes } = shardWith({});
    expect(await shardDataMb(context, id)).toBe(0);
    expect(notes).toEqual([
      expect.stringMatching(/size of 10.0.0.1:1 is unknown.*no answer within 15000 ms/),
    ]);
  });

  test('is known to the replacement of a machine while DDL blocks the server', async () => {
    const { context } = shardWith({ files: { source: { data: 700 } } });
    expect((await storageNeed(context, target)).demand.diskMb).toBe(metadataDemand(700).diskMb);
  });
});

describe('a rebuild', () => {
  const lackWith = (setting: Setting, beside: readonly StorageNode[] = []) => {
    const { context, now, notes } = shardWith({ paths: [disk('/target')], ...setting });
    return lackOfRoom(context, now, { source, target, beside }).then((lack) => ({ lack, notes }));
  };

  test('finds a lack of room while neither server tells its size', async () => {
    const { lack } = await lackWith({ files: { source: { data: 700 }, target: { data: 50 } } });
    expect(lack).toContain('needs 764 MiB, but /target has at most 150 MiB');
  });

  test.each([
    ['10.0.0.1:1', {}],
    ['10.0.0.1:2', { source: { data: 700 } }],
  ])('goes on with a note if the size of %s is unknown', async (address, servers) => {
    const notes = [expect.stringContaining(`size of ${address} is unknown`)];
    expect(await lackWith({ servers })).toEqual({ lack: null, notes });
  });

  test('is refused if the copy would leave no room for its server', async () => {
    const { lack } = await lackWith({ files: { source: { data: 700 }, target: { data: 600 } } });
    expect(lack).toContain('at most 700 MiB');
  });

  test('goes on with a note if the agent does not report the disk', async () => {
    const notes = [expect.stringContaining('disk of 10.0.0.1:2 is unknown')];
    expect(await lackWith({ files: { source: { data: 700 } }, paths: [] })).toEqual({ lack: null, notes });
  });

  test('counts the logs that are purged during the check', async () => {
    const paths = [disk('/target')];
    const files = {
      source: { data: 700 },
      get target() {
        paths[0] = disk('/target', { usedMb: 200, availableMb: 800 });
        return { data: 50 };
      },
    };
    expect((await lackWith({ files, paths })).lack).toBeNull();
  });

  test('shares the free space with the nodes on its disk that are rebuilt at the same time', async () => {
    const lackIf = async (hostaddr: string, fileSystem: string) => {
      const paths = [disk('/target', { fileSystem: '1' }), disk('/other', { fileSystem })];
      const files = { source: { data: 300 }, target: { data: 300 } };
      return (await lackWith({ files, paths }, [{ ...nodeAt('other', 3, 'replica'), hostaddr }])).lack;
    };
    expect(await lackIf('10.0.0.1', '1')).toContain('at most 336 MiB for it beside the other copies');
    expect([await lackIf('10.0.0.1', '2'), await lackIf('10.0.0.2', '1')]).toEqual([null, null]);
  });

  test('does not share the free space with a node whose disk is unknown', async () => {
    const files = { source: { data: 300 }, target: { data: 300 } };
    expect((await lackWith({ files }, [nodeAt('other', 3, 'replica')])).lack).toBeNull();
  });

  test('does not count logs that have a quota of their own on the same file system', async () => {
    const paths = [disk('/target', { fileSystem: '1' }), disk('/logs', { fileSystem: '1', totalMb: 2000 })];
    const files = { source: { data: 700 }, target: { data: 50, logs: 700 } };
    expect((await lackWith({ files, paths })).lack).toContain('at most 150 MiB');
  });

  test.each(['files', 'servers'])('counts only the logs on the disk of the data (%s)', async (teller) => {
    const lackIf = async (fileSystem: string) => {
      const paths = [disk('/target', { fileSystem: '1' }), disk('/logs', { fileSystem })];
      const sizes = { source: { data: 700 }, target: { data: 50, logs: 700 } };
      return (await lackWith({ [teller]: sizes, paths })).lack;
    };
    expect(await lackIf('1')).toBeNull();
    expect(await lackIf('2')).toContain('at most 150 MiB');
  });
});

describe('a restore of 60 MiB into each of two directories', () => {
  const placement = partly<Placement>({ shards: [{ id, image: { bytes: 60 * mebibyte } }] });
  const restore = (one: Partial<PathSpace>, other: Partial<PathSpace>) => {
    const { context } = shardWith({ paths: [disk('/source', one), disk('/target', other)] });
    return requireRoomForImages(context, 1, placement);
  };
  const refusal = '/source on 10.0.0.1 has 100 MiB free, and needs 120';

  test('is refused if they are on one file system', async () => {
    await expect(restore({ fileSystem: '1' }, { fileSystem: '1' })).rejects.toThrow(refusal);
  });

  test('fits on two disks that look the same', async () => {
    await expect(restore({ fileSystem: '1' }, { fileSystem: '2' })).resolves.toBeUndefined();
  });

  test('fits in two quotas of one file system', async () => {
    await expect(restore({ fileSystem: '1' }, { fileSystem: '1', totalMb: 2000 })).resolves.toBeUndefined();
  });

  test('goes on with a note if an agent does not report a disk', async () => {
    const { context, notes } = shardWith({ paths: [disk('/source')] });
    await requireRoomForImages(context, 1, placement);
    expect(notes).toEqual([expect.stringContaining('disk of 10.0.0.1:2 is unknown')]);
  });

  test('is judged by the sizes of the disks if the agent names no file systems', async () => {
    await expect(restore({}, { usedMb: 901, availableMb: 99 })).rejects.toThrow(refusal);
    await expect(restore({}, { usedMb: 890, availableMb: 110 })).resolves.toBeUndefined();
  });
});

test.each([
  [{ fileSystem: '1' }, { fileSystem: '1' }, 1],
  [{}, {}, 1],
  [{ fileSystem: '1' }, { fileSystem: '2' }, 2],
])('the space of a machine counts each disk once (%j, %j)', async (one, other, disks) => {
  const agent = partly<AgentClient>({ pathSpaces: async () => [disk('/a', one), disk('/b', other)] });
  const directories = { datadir: ['/a', '/b'], logdir: [], walLogDir: [], compDatadir: [] };
  const { datadir } = await measureSpace(agent, directories, new AbortController().signal);
  expect(datadir).toEqual({ usedMb: 900 * disks, availableMb: 100 * disks });
});
