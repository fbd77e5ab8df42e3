import { expect, onTestFinished, test } from 'vitest';
import { PairGround } from '../../support/standby/local-pair.ts';

/** The shortest way through a pair. Kills, failovers and two sites are in `long/standby`. */
test(
  'a standby follows rows and DDL, takes over in a switch, and gives way to a promotion',
  { timeout: 400_000 },
  async () => {
    const ground = await PairGround.start('127.0.227');
    onTestFinished(() => ground.close(), 120_000);
    const { primary: east, standby: west } = await ground.createClusters({ shards: '1' });
    const write = (cluster: number) => ground.sql(cluster, 'INSERT INTO notes DEFAULT VALUES');
    const notes = 'SELECT * FROM notes ORDER BY id';
    await ground.sql(east, 'CREATE TABLE notes (id serial PRIMARY KEY)');
    await write(east);
    await ground.pair(east, west);
    await expect(write(west)).rejects.toMatchObject({ sqlState: '25006' });

    await ground.sql(east, 'ALTER TABLE notes ADD size int DEFAULT 7');
    await write(east);
    await ground.done('manualsw_rcr', { cluster_id: east, allow_sw_delay: '60' });
    await expect(write(east)).rejects.toMatchObject({ sqlState: '25006' });
    await write(west);
    await ground.expectSame(west, east, notes);

    await ground.done('promote_rcr', { cluster_id: east, confirm: (await ground.probe.cluster(east)).name });
    await expect(write(west)).rejects.toMatchObject({ sqlState: '25006' });
    await write(east);
    expect(await ground.sql(east, notes)).toMatchObject([{ id: 1, size: 7 }, { id: 2 }, {}, {}]);
    for (const cluster of [east, west]) await ground.done('delete_rcr', { cluster_id: cluster, force: '1' });
  },
);
