import Type from 'typebox';
import { Check } from 'typebox/value';
import Value from 'typebox/value';
import { expandPrepared, type ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { newMoveToken, setMoveStage } from '../../catalog/table-moves.ts';
import { violationsError, type Violation } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, jobId } from '../../../../base/core/ids.ts';
import { identifier } from '../../../../base/core/parameters/fields.ts';
import { backupLock } from '../../../../base/core/backups/lock.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { expandAttachment } from '../expand-cluster/attachment.ts';
import { compareRows } from '../expand-cluster/compare-rows.ts';
import { cutover } from '../../../../control/missions/clusters/cutover.ts';
import { recordTables } from '../expand-cluster/define-copies.ts';
import { followChanges } from '../expand-cluster/follow-changes.ts';
import { unfollow } from '../expand-cluster/follower.ts';
import { moveLeftovers } from '../expand-cluster/leftovers.ts';
import { followingOf, moveOf, shardsOf } from '../expand-cluster/move.ts';
import { defaultReverseSeconds, reverseWindow } from '../expand-cluster/parameters.ts';
import { stepPaths } from '../expand-cluster/prepared.ts';
import { requireMovable } from '../expand-cluster/require-movable.ts';
import { awaitRoutes, cleanUp } from '../expand-cluster/settle.ts';
import { switchShards } from '../expand-cluster/switch.ts';

const admitMs = 20_000;
const code = 70_027;
const codes = { missing: code, invalid: code };

const paras = Type.Object({
  cluster_id: identifier({ description: 'The cluster.', codes }),
  move_id: identifier({
    description: 'The job that has moved the tables: expand_cluster, split_shard, or move_back itself.',
    codes,
    example: '35',
  }),
  reverse_window: reverseWindow,
  cutover: Type.Optional(cutover),
});
type Paras = Type.Static<typeof paras>;

/** Nothing has to be copied, because the old tables have received all changes since the move. */
export const moveBack = defineMission<Services>()({
  jobType: 'move_back',
  aliases: [],
  touches: 'named clusters',
  leftovers: moveLeftovers,
  summary: 'Move tables back to the shard that they were on before, while they are read and written',
  paras,
  prepared: expandPrepared,
  example: { cluster_id: '1', move_id: '35' },
  doneText: 'move back successfully',

  async admit(services, given) {
    const first = await decide(services, given);
    const signal = AbortSignal.timeout(admitMs);
    const { source: target, target: source } = await shardsOf(
      { services, signal },
      moveOf({ jobId: jobId(given.move_id) }, first),
    );
    await requireMovable({ source, target }, first.tables, signal);
    return { admitted: true, locks: [`cluster:${String(given.cluster_id)}`, backupLock(given.cluster_id)] };
  },

  async prepare({ services, signal }, given) {
    const first = await decide(services, given);
    const token = await services.catalog.database.read(newMoveToken, signal);
    const reverseSeconds = given.reverse_window ?? defaultReverseSeconds;
    const places = { source: first.target, target: first.source, backOf: given.move_id, backup: null };
    const { position: copiedBy } = moveOf({ jobId: jobId(given.move_id) }, first).forward;
    return { ...first, ...places, copiedBy, reverseSeconds, cutover: given.cutover ?? 'automatic', token };
  },

  plan: (_paras, prepared) =>
    serial(stepPaths.root, 'move tables back', [
      claim(prepared),
      followChanges(prepared),
      compareRows(prepared),
      switchShards(prepared),
      pointOfNoReturn,
      awaitRoutes(prepared),
      cleanUp(prepared),
    ]),

  attachment: (job) =>
    Check(expandPrepared, job.prepared)
      ? expandAttachment(job, job.prepared)
      : { memo_info: { stage: 'not_started' } },
});

/** @throws KlusterError invalid_parameters */
async function decide(
  { catalog }: Services,
  { cluster_id: cluster, move_id: move }: Paras,
): Promise<ExpandPrepared> {
  const way = await catalog.database.read((sql) => catalog.waysBack.find(sql, jobId(move)));
  if (way?.clusterId === clusterId(cluster) && way.status === 'not_started' && way.info.until > Date.now())
    return Value.Parse(expandPrepared, way.info.move);
  const violation: Violation = {
    field: 'paras.move_id',
    value: String(move),
    rule:
      way?.status === 'failed'
        ? 'must be a job whose old tables have all changes: these have not, so move the tables with expand_cluster'
        : 'must be a job of this cluster that has moved tables, and whose reverse_window is not over',
    code,
  };
  throw violationsError([violation]);
}

/** From now on this job is responsible for the old tables. */
function claim(prepared: ExpandPrepared): Step<Services> {
  const first = jobId(prepared.backOf ?? 0);
  return {
    kind: 'step',
    key: 'claim',
    title: 'take over the old tables',
    deadlineMs: 60_000,
    async run(context) {
      const { database, waysBack } = context.services.catalog;
      const memo = `job ${String(context.jobId)} moves the tables back`;
      await database.write((sql) => waysBack.setStatus(sql, first, 'ongoing', memo), context.signal);
      const move = moveOf(context, prepared);
      await unfollow(context, await followingOf(context, move));
      await recordTables(context, move);
      return null;
    },
    async undo(context) {
      const { database, waysBack } = context.services.catalog;
      const memo = 'the old tables follow the new ones';
      await database.write(async (sql) => {
        await waysBack.setStatus(sql, first, 'not_started', memo);
        await setMoveStage(sql, context.jobId, 'failed');
      }, context.signal);
    },
  };
}
