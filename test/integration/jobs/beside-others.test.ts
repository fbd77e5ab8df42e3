import { expect, it, onTestFinished } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import type { JobId } from '../../../src/base/core/ids.ts';
import { parallel, serial } from '../../../src/control/jobs/plan.ts';
import { controlInstance } from '../../../src/control/missions/control-instance/mission.ts';
import { deleteNode } from '../../../src/control/missions/delete-node/mission.ts';
import { manualSwitch } from '../../../src/control/missions/manual-switch/mission.ts';
import {
  besideSwitchovers,
  repairsAndBackups,
  sharedStep,
} from '../../../src/control/missions/shared-locks.ts';
import { manualBackupCluster } from '../../../src/features/backups/missions/backup/manual-backup-cluster.ts';
import { rebuildIndexesMission } from '../../../src/features/indexes/missions/rebuild-indexes.ts';
import { manualswRcr } from '../../../src/features/standby/missions/switch/switch-mission.ts';
import {
  Gate,
  scriptedMission,
  scriptedSuite,
  step,
  type ScriptNode,
} from '../../support/fakes/scripted-jobs.ts';

const suite = scriptedSuite({ termFor: 'test' });
const cluster = ['cluster:1'];
const backup = ['backup:1'];
const both = [...cluster, ...backup];
const soon = { timeout: 20_000 };
const real = [
  controlInstance,
  deleteNode,
  manualSwitch,
  manualBackupCluster,
  rebuildIndexesMission,
  manualswRcr,
];

const gated = (key: string, gate = new Gate()) =>
  step(key, { deadlineMs: 60_000, run: ({ signal }) => gate.pass(signal).then(() => null) });

/** A plan whose key is a real job type runs with the priority of this type. */
async function start(plans: readonly ScriptNode[], concurrency = 32) {
  const scripts = Object.fromEntries(
    plans.flatMap((plan) => ('key' in plan ? [[plan.key, { plan: () => plan }]] : [])),
  );
  const mission = scriptedMission(scripts);
  const missions = Object.keys(scripts).map((jobType) => {
    const priority = real.find((one) => one.jobType === jobType)?.priority;
    return { ...mission, jobType, aliases: [], ...(priority !== undefined && { priority }) };
  });
  const scripted = await suite.start(scripts, { concurrency, missions });
  // The next engine must not take over these jobs.
  onTestFinished(async () => {
    await suite.database.write((sql) => sql.execute("UPDATE kluster_jobs SET phase = 'ended'", []));
  });
  const submit = (script: string, locks: string[] = []): Promise<JobId> =>
    scripted.engine.submit({ jobType: script, paras: { script, locks }, request: {}, userName: 'tester' });
  const hasRun = (key: string) => expect.poll(() => scripted.log, soon).toContain(`run ${key}`);
  return { ...scripted, submit, hasRun };
}
type Jobs = Awaited<ReturnType<typeof start>>;

it('a long step shows its progress although nothing is stored meanwhile', async () => {
  const [begun, ended] = [new Gate(), new Gate()];
  const work = { doing: 'copying', done: 3, total: 4 };
  const jobs = await start([
    step('move', {
      deadlineMs: 60_000,
      async run(context) {
        await begun.pass(context.signal);
        context.work(work);
        await ended.pass(context.signal);
        return null;
      },
    }),
  ]);
  const id = await jobs.submit('move');
  await jobs.hasRun('move');
  begun.open();
  await expect.poll(() => jobs.engine.get(id), soon).toMatchObject({ progress: 75, steps: [{ work }] });
});

it('the removal of a node passes waiting jobs, and keeps its turn among repairs', async () => {
  const jobs = await start([
    sharedStep(repairsAndBackups, gated('move')),
    step('older'),
    step('delete_node'),
    step('control_instance'),
  ]);
  await jobs.submit('move', both);
  await jobs.hasRun('move');
  for (const script of ['older', 'delete_node', 'control_instance']) await jobs.submit(script, cluster);
  await jobs.hasRun('control_instance');
  expect(jobs.log).toEqual(['run move', 'run delete_node', 'run control_instance']);
});

it('a switchover runs only while all parallel steps allow it', async () => {
  const [first, switching] = [new Gate(), new Gate()];
  const jobs = await start([
    parallel('nodes', 'all', [
      besideSwitchovers(gated('copy')),
      serial('other', 'all', [gated('first', first), step('second')]),
    ]),
    serial('manual_switch', 'all', [gated('switch', switching), step('switched')]),
  ]);
  const id = await jobs.submit('nodes', cluster);
  await Promise.all([first.reached, jobs.hasRun('copy')]);
  const waiting = await jobs.engine.get(await jobs.submit('manual_switch', cluster));
  expect(waiting?.waitingFor).toEqual([{ lock: 'cluster:1', job: id }]);
  first.open();
  await switching.reached;
  switching.open();
  await jobs.hasRun('second');
  expect(jobs.log.slice(2)).toEqual(['run switch', 'run switched', 'run second']);
});

it('a move that waits for a long repair holds up no switchover', async () => {
  const moving = new Gate();
  const jobs = await start([
    sharedStep(repairsAndBackups, gated('move', moving)),
    besideSwitchovers(gated('control_instance')),
    step('manual_switch'),
  ]);
  const id = await jobs.submit('move', both);
  await jobs.submit('control_instance', cluster);
  await jobs.hasRun('control_instance');
  moving.open();
  await expect
    .poll(async () => (await jobs.engine.get(id))?.notes.join(), soon)
    .toContain('waiting for the end');
  await jobs.submit('manual_switch', cluster);
  await jobs.hasRun('manual_switch');
});

it('the switch of a pair does not queue behind waiting routine jobs', async () => {
  const gate = new Gate();
  const jobs = await start([gated('long', gate), gated('routine'), step('manualsw_rcr')]);
  for (const script of ['long', 'routine', 'manualsw_rcr']) await jobs.submit(script, cluster);
  gate.open();
  await jobs.hasRun('manualsw_rcr');
});

it('a move that waits for another job holds up no backup', async () => {
  const jobs = await start([gated('long'), step('move'), step('manual_backup_cluster')]);
  await jobs.submit('long', cluster);
  await jobs.submit('move', both);
  await jobs.submit('manual_backup_cluster', backup);
  await jobs.hasRun('manual_backup_cluster');
});

it('a move that a repair has just passed holds up no backup', async () => {
  const moving = new Gate();
  const jobs = await start([
    gated('move', moving),
    step('second_move'),
    gated('control_instance'),
    step('manual_backup_cluster'),
  ]);
  await jobs.submit('move', both);
  await jobs.submit('second_move', both);
  await jobs.submit('control_instance', cluster);
  await jobs.submit('manual_backup_cluster', backup);
  moving.open();
  await jobs.hasRun('control_instance');
  await jobs.hasRun('manual_backup_cluster');
});

it('a backup runs beside a move, although a second move waits', async () => {
  const jobs = await start([sharedStep(repairsAndBackups, gated('move')), step('manual_backup_cluster')]);
  await jobs.submit('move', both);
  await jobs.submit('move', both);
  await jobs.submit('manual_backup_cluster', backup);
  await jobs.hasRun('manual_backup_cluster');
});

it('a backup beside a move does not change the order of the jobs after the move', async () => {
  const [moving, storing] = [new Gate(), new Gate()];
  const jobs = await start([
    sharedStep(repairsAndBackups, gated('move', moving)),
    gated('manual_backup_cluster', storing),
    step('second_move'),
    step('delete_shard'),
  ]);
  const first = await jobs.submit('move', both);
  const ids = [await jobs.submit('second_move', both), await jobs.submit('delete_shard', cluster)];
  await jobs.submit('manual_backup_cluster', backup);
  await storing.reached;
  moving.open();
  await jobs.ended(first);
  storing.open();
  await Promise.all(ids.map((id) => jobs.ended(id)));
  expect(jobs.log.slice(2)).toEqual(['run second_move', 'run delete_shard']);
});

it('rebuilds of indexes leave a place for a backup', async () => {
  const jobs = await start([gated('rebuild_indexes'), step('manual_backup_cluster')], 8);
  for (const id of ['2', '3', '4', '5']) await jobs.submit('rebuild_indexes', [`indexes:${id}`]);
  await jobs.submit('manual_backup_cluster', backup);
  await jobs.hasRun('manual_backup_cluster');
});

const parentOf = (jobs: () => Jobs, locks: string[]) =>
  step('parent', {
    deadlineMs: 2500,
    retry: { attempts: 1, firstDelayMs: 1, maximumDelayMs: 1 },
    run: async ({ jobId, signal }) =>
      (await jobs().engine.waitForChild(await jobs().submit('child', locks), jobId, signal)).status,
  });

it('a child takes no place, also if one was free', async () => {
  const jobs: Jobs = await start([parentOf(() => jobs, []), gated('child'), step('routine')], 2);
  await jobs.submit('parent');
  await jobs.hasRun('child');
  await jobs.submit('routine');
  await jobs.hasRun('routine');
});

it('a parent does not wait for ever if its child waits for a job that waits for the parent', async () => {
  const gate = new Gate();
  const plan = serial('whole', 'all', [gated('first', gate), parentOf(() => jobs, ['b'])]);
  const jobs: Jobs = await start([plan, step('between'), step('child')]);
  const id = await jobs.submit('whole', ['a']);
  await jobs.submit('between', ['a', 'b']);
  gate.open();
  await expect.poll(() => jobs.engine.get(id), soon).toMatchObject({ phase: 'ended' });
});

it('a new manager begins the next step of a move only after the repair beside it', async () => {
  const plans = (moving: Gate, repairing: Gate) => [
    serial('move', 'all', [sharedStep(repairsAndBackups, gated('copy', moving)), step('switch')]),
    serial('manual_switch', 'all', [gated('repair', repairing), step('repaired')]),
  ];
  const earlier = await start(plans(new Gate(), new Gate()));
  const id = await earlier.submit('move', both);
  await earlier.submit('manual_switch', cluster);
  await earlier.hasRun('repair');
  await earlier.engine.stop();
  const [moving, repairing] = [new Gate(), new Gate()];
  moving.open();
  const jobs = await start(plans(moving, repairing));
  await expect
    .poll(async () => (await jobs.engine.get(id))?.notes.join(), soon)
    .toContain('waiting for the end');
  repairing.open();
  await jobs.ended(id);
  expect(jobs.log.slice(-3)).toEqual(['run repaired', 'run copy', 'run switch']);
});

it('a cancelled move is undone after the repair beside it', async () => {
  const gate = new Gate();
  const jobs = await start([
    sharedStep(repairsAndBackups, gated('move')),
    serial('manual_switch', 'all', [gated('repair', gate), step('repaired')]),
  ]);
  const id = await jobs.submit('move', both);
  await jobs.submit('manual_switch', cluster);
  await gate.reached;
  await jobs.engine.cancel(id);
  gate.open();
  await jobs.ended(id);
  expect(jobs.log.slice(-2)).toEqual(['run repaired', 'undo move']);
});

it('a difference of rows ends a move, also if a repair has run before it was found', async () => {
  const gate = new Gate();
  const differences = [new KlusterError('moved_rows_differ', 'a row differs')];
  const compare = step('move', {
    async run({ signal }) {
      await gate.pass(signal);
      // At the next moment, an application has overwritten the row.
      const found = differences.pop();
      if (found !== undefined) throw found;
      return null;
    },
  });
  const jobs = await start([sharedStep(repairsAndBackups, compare), step('control_instance')]);
  const id = await jobs.submit('move', both);
  await gate.reached;
  await jobs.ended(await jobs.submit('control_instance', cluster));
  gate.open();
  expect(await jobs.ended(id)).toMatchObject({ error: { kind: 'moved_rows_differ' } });
});

it('a step that is cancelled while it waits for a switchover is not undone', async () => {
  const [first, switching] = [new Gate(), new Gate()];
  const jobs = await start([
    parallel('nodes', 'all', [
      besideSwitchovers(gated('copy')),
      serial('other', 'all', [gated('first', first), step('second')]),
    ]),
    gated('manual_switch', switching),
  ]);
  const id = await jobs.submit('nodes', cluster);
  await Promise.all([first.reached, jobs.hasRun('copy')]);
  await jobs.submit('manual_switch', cluster);
  first.open();
  await expect
    .poll(async () => (await jobs.engine.get(id))?.notes.join(), soon)
    .toContain('waiting for the end');
  await jobs.engine.cancel(id);
  switching.open();
  await jobs.ended(id);
  expect(jobs.log.filter((line) => line.endsWith('second'))).toEqual([]);
});
