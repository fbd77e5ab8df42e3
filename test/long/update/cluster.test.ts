import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { ownDirectory } from '../../support/scratch.ts';
import { AuditedTransfers, contentAt } from '../../support/update/audited-transfers.ts';
import { UpdateGround, updateMs } from '../../support/update/update-ground.ts';

vi.setConfig({ testTimeout: updateMs, hookTimeout: updateMs });

let ground: UpdateGround;
let id: string;
let transfers: AuditedTransfers;
const moments: { readonly time: string; readonly content: unknown }[] = [];

/** While nobody writes. */
async function noteMoment(): Promise<void> {
  await sleep(1100);
  moments.push({ time: new Date().toISOString(), content: await contentAt(transfers.address) });
  await sleep(1100);
}

const preview = (paras: Readonly<Record<string, string>> = {}) =>
  ground.installation.client.preview({ job_type: 'update_cluster', paras: { cluster_id: id, ...paras } });

beforeAll(async () => {
  ground = await UpdateGround.start('127.0.141');
  id = await ground.createCluster({ ha_mode: 'rbr', shards: '2', comps: '2' });
  transfers = await AuditedTransfers.open(await ground.cluster(id));
  const path = join(await ownDirectory(), 'backups');
  await ground.done('create_backup_storage', { name: 'local', stype: 'LOCAL', path });
});

afterAll(() => ground.installation.close());

test('without a newer version there is nothing to do', async () => {
  expect((await ground.done('update_cluster', { cluster_id: id })).notes.join()).toContain('nothing to do');
  await expect(preview({ mysql_version: '9' })).rejects.toThrow(/MySQL 9 is not installed on 127\.0\.141\.1/);
});

test('the checks name everything that the new version would refuse', async () => {
  await ground.installNewer();
  const primary = await ground.primary(id, 1);
  const run = (...statements: readonly string[]) =>
    ground.onNode(id, primary, async (session) => {
      for (const statement of statements) await session.query(statement);
    });
  await run(
    'CREATE DATABASE old',
    "CREATE TABLE old.t (a varchar(9) PRIMARY KEY, digest char(32) AS (md5(a)), harmless text AS (concat(a, 'sha1(')))",
    'CREATE PROCEDURE old.p() SELECT a AS library FROM old.t',
    'SET PERSIST temptable_use_mmap = ON',
    "XA START 'forgotten'",
    "INSERT INTO old.t (a) VALUES ('a')",
    "XA END 'forgotten'",
    "XA PREPARE 'forgotten'",
  );
  const { error, steps } = await ground.run('update_cluster', { cluster_id: id });
  expect({ kind: error?.kind, steps }).toEqual({ kind: 'update_refused', steps: [] });
  for (const text of ['old.t.digest calls md5()', 'old.p needs quotes', 'temptable_use_mmap', 'forgotten'])
    expect(error?.message).toContain(text);
  expect(error?.message).not.toContain('harmless');
  await run("XA ROLLBACK 'forgotten'", 'DROP DATABASE old', 'RESET PERSIST temptable_use_mmap');
  const summary = `MySQL ${ground.older} → ${ground.newer} on 6 nodes`;
  await expect.poll(async () => (await preview()).notes, { timeout: 60_000 }).toEqual([summary]);
});

test('the old version makes a backup', async () => {
  await transfers.during(() => ground.done('manual_backup_cluster', { cluster_id: id, urgent: '1' }));
  await noteMoment();
});

test('two shards get the new version while money moves between them', async () => {
  const { older, newer } = ground;
  const job = await transfers.during(async () => {
    const waiting = await ground.untilCutover(id);
    expect(await ground.versions(id)).toEqual([0, 1].map(() => [older, newer, newer]));
    // Only switchovers may disturb applications.
    expect(transfers.failures).toEqual([]);
    await ground.cutOver(id, waiting);
    return ground.installation.ended(waiting, updateMs);
  });
  // The backup that follows is still running, so this moment needs the old image, and logs of both versions.
  await noteMoment();
  expect(job).toMatchObject({ status: 'done', attachment: { mysql_version: newer } });
  expect(job.notes.join()).toContain('makes a backup');
  await ground.expectAll(id, newer);
  const steps = await ground.installation.client.failovers(Number(id));
  expect(steps).toHaveLength(2);
  await ground.expectHealthy();
  await noteMoment();
});

test('times before and after the update are restored', async () => {
  for (const { time, content } of moments) {
    const target = await ground.createCluster({ ha_mode: 'no_rep', shards: '2', nodes: '1' });
    await ground.done('cluster_restore', { src_cluster_id: id, dst_cluster_id: target, restore_time: time });
    for (const comp of (await ground.cluster(target)).comps) expect(await contentAt(comp)).toEqual(content);
    await ground.done('delete_cluster', { cluster_id: target });
  }
});
