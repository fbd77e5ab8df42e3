import { expect, test, vi } from 'vitest';
import { GtidSet } from '../../src/base/core/gtid-set.ts';
import { shardId } from '../../src/base/core/ids.ts';
import { purgeLogs, takeOverExpiry } from '../../src/control/ha/act/purge-logs.ts';
import { machineRoomOf, metadataServers, onServer } from '../../src/control/ha/observe/mysql-servers.ts';
import { BinaryLogRoom, type BinaryLogRoomOptions } from '../../src/control/ha/watch/binary-log-room.ts';
import { partly } from '../support/fakes/partly.ts';

vi.mock('../../src/control/ha/act/purge-logs.ts');
vi.mock('../../src/control/ha/observe/mysql-servers.ts');

/** Two nodes have their logs in two directories without free space. Readers hold all logs back. */
async function nodesThatTakeLogsFromReaders(fileSystems: readonly string[]): Promise<number> {
  const paths = fileSystems.map((fileSystem, index) => ({
    path: `/logs${index}`,
    fileSystem,
    totalMb: 1000,
    usedMb: 1000,
    availableMb: 0,
  }));
  const nodes = paths.map((_, port) => ({ hostaddr: '10.0.0.1', port, shardId: shardId(port + 1) }));
  vi.mocked(metadataServers).mockResolvedValue([]);
  vi.mocked(machineRoomOf).mockResolvedValue(partly({ paths }));
  vi.mocked(onServer).mockImplementation((_source, _node, _signal, work) => work(partly({})));
  for (const { path } of paths) {
    const settings = { base: `${path}/node/binlog`, executed: GtidSet.empty, expiryMs: Infinity, now: 0 };
    vi.mocked(takeOverExpiry).mockResolvedValueOnce(settings);
  }
  let takers = 0;
  vi.mocked(purgeLogs).mockImplementation(async (_server, { bytes, givenUp }) => {
    if (givenUp.length === 0) return { freedBytes: 0, held: { by: ['the archive'], bytes, ageMs: 0 } };
    takers += 1;
    return { freedBytes: bytes, held: null };
  });
  const options = partly<BinaryLogRoomOptions>({
    catalog: { database: { layoutChanges: { rings: 0 } }, readStorageNodes: async () => nodes },
    logger: { info: () => undefined },
  });
  const readers = async () => () => [{ name: 'the archive', has: 0 }];
  await new BinaryLogRoom({ ...options, readers }).check(new AbortController().signal);
  return takers;
}

test('readers lose no logs when another directory of the same disk has made room', async () => {
  expect(await nodesThatTakeLogsFromReaders(['1', '1'])).toBe(1);
  expect(await nodesThatTakeLogsFromReaders(['1', '2'])).toBe(2);
});
