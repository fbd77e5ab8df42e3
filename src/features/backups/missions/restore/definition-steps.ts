import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, computeNodeId, shardId } from '../../../../base/core/ids.ts';
import { sleep, until } from '../../../../base/core/timing.ts';
import { parallel, serial, type Group, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import {
  beginMirrors,
  copyMirrors,
  setMirrorsOnly,
  type MirrorOrder,
} from '../../../../control/missions/clusters/mirror-steps.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import {
  awaitServing,
  definitionsDeadlineMs,
} from '../../../../control/missions/clusters/remake-compute-node.ts';
import {
  updateComputeNodes,
  type NamedComp,
} from '../../../../control/missions/clusters/update-compute-nodes.ts';
import { adoptedIntents } from '../../catalog/adopt-definitions.ts';
import { onlyIf, placementOf } from './placement.ts';
import type { RestorePrepared } from './prepared.ts';

const setDeadlineMs = 60_000;
/** In ms, for each attempt; an undo can rebuild a large table. */
const undoMs = 600_000;
/** Then the job goes on, because one table must not keep the restore of all others from ending. */
const undoAttempts = 3;
const undoPollMs = 500;
/** In ms; most undos take less, also if the first attempt fails. */
const usualUndoMs = 30_000;

/**
 * Waits until the compute nodes have applied the definitions. One that does not answer applies them before it
 * accepts clients.
 */
export function followDefinitions({ comps }: RestorePrepared): Group<Services> {
  return parallel('follow', 'apply the DDL on the compute nodes', comps.map(followStep));
}

function followStep({ id, name }: NamedComp): Step<Services> {
  return {
    kind: 'step',
    key: name,
    title: `apply the DDL on ${name}`,
    deadlineMs: definitionsDeadlineMs,
    async run(context) {
      try {
        await awaitServing(context, computeNodeId(id));
      } catch (error) {
        context.signal.throwIfAborted();
        if (!(error instanceof KlusterError) || error.kind !== 'engine_sql') throw error;
        await context.note(`${name} applies the DDL when it answers: ${errorText(error)}`);
      }
      return null;
    },
  };
}

/** Until a compute node has undone the DDL that was running at the restored time, its tables do not fit their definitions. */
export function awaitUndo({ target }: RestorePrepared): Step<Services> {
  const goal = 'a compute node to undo or complete the DDL that was running at the restored time';
  return {
    kind: 'step',
    key: 'undo_ddl',
    title: 'wait until unfinished DDL is undone',
    deadlineMs: undoMs + setDeadlineMs,
    async run(context) {
      const { services, signal } = context;
      let noteAt = context.attempt === 1 ? performance.now() + usualUndoMs : Infinity;
      await until(signal, undoMs, goal, async () => {
        const { database } = services.catalog;
        const left = await database.read((sql) => adoptedIntents(sql, clusterId(target.id)), signal);
        if (left.length === 0) return true;
        const state = `it has changed ${left.join(', ')}. If an attempt fails, the log of the compute node has the reason`;
        if (context.attempt > undoAttempts) {
          await context.note(
            `no longer waiting for ${goal}: ${state}. Until then, these tables may not fit their definitions`,
          );
          return true;
        }
        if (performance.now() >= noteAt) {
          noteAt = Infinity;
          await context.note(`waiting for ${goal}: ${state}`);
        }
        await sleep(undoPollMs, signal);
        return state;
      });
      return null;
    },
  };
}

const spareOrder = (prepared: RestorePrepared): MirrorOrder => ({
  cluster: clusterId(prepared.target.id),
  shards: (context) => placementOf(context, prepared).spare.map((id) => shardId(id)),
});

/** The first shard always gets data, and in jobs of earlier versions all `shards` do. */
const mayHaveSpare = ({ images, shards, spare }: RestorePrepared): boolean =>
  spare.length > 0 || (images !== undefined && shards.length > 1);

/**
 * Shards without restored data also lack the mirrored tables. Until they have them, compute nodes must use
 * these shards for nothing else.
 */
export function setSpareAside(prepared: RestorePrepared): readonly (Step<Services> | Group<Services>)[] {
  const { cluster, shards } = spareOrder(prepared);
  if (!mayHaveSpare(prepared)) return [];
  const aside: Step<Services> = {
    kind: 'step',
    key: 'set_aside',
    title: 'exclude the shards without data',
    deadlineMs: setDeadlineMs,
    async run(context) {
      await setMirrorsOnly(context, cluster, shards(context), true);
      return null;
    },
    undo: (context) => setMirrorsOnly(context, cluster, shards(context), false),
  };
  return [serial('spare', 'exclude the shards without data', [aside, updateComputeNodes(prepared.comps)])];
}

/**
 * Copies the mirrored tables to the shards without restored data, so that they can be used like the others.
 */
export function mirrorToSpare(prepared: RestorePrepared): readonly Group<Services>[] {
  if (!mayHaveSpare(prepared)) return [];
  const order = spareOrder(prepared);
  const join: Step<Services> = {
    kind: 'step',
    key: 'join',
    title: 'include all shards again',
    deadlineMs: setDeadlineMs,
    async run(context) {
      await setMirrorsOnly(context, order.cluster, order.shards(context), false);
      return null;
    },
  };
  const steps = [beginMirrors(order), copyMirrors(order), join];
  const hasSpare = (context: Context): boolean => order.shards(context).length > 0;
  return [
    serial(
      'mirror',
      'copy the mirrored tables to the shards without data',
      steps.map((step) => onlyIf(hasSpare, step)),
    ),
  ];
}
