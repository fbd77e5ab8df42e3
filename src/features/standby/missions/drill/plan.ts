import Type, { type Static } from 'typebox';
import { onCompute, servingComputeNode } from '../../../../control/missions/clusters/compute-session.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import { pause, until } from '../../../../base/core/timing.ts';
import {
  pointOfNoReturn,
  serial,
  type Group,
  type Step,
  type StepContext,
} from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { childJob, runJob } from '../../../../control/missions/child-job.ts';
import { takesWrites, type SideRole } from '../../../../base/core/pairs/side.ts';
import { greet } from '../pair/greeting.ts';
import { findSide, peerOf, readNote, sideNow, writeNote } from '../pair/sides.ts';
import { drillNote } from '../switch/notes.ts';
import { manualswRcr } from '../switch/switch-mission.ts';
import { drillDatabase, drillRows, drillRowsCall, drillSchema, type RowsAnswer } from './rows.ts';

type Context = StepContext<Services>;

/** What an application has noticed of one switch. */
export const SwitchResult = Type.Object({
  /** In ms; null if the switch could not measure it. */
  pauseMs: Type.Union([Type.Number(), Type.Null()]),
  writes: Type.Integer(),
});

export const drillPaths = { there: 'rcr_drill/there', back: 'rcr_drill/back' } as const;

/** In ms. */
const patienceMs = 120_000;
const afterFailureMs = 500;

/** One cluster of the pair. Without `wanted` it writes rows for a moment. */
type End = (wanted?: number[]) => Promise<RowsAnswer>;

async function endsOf(context: Context, cluster: ClusterId): Promise<Record<'own' | 'peer', End>> {
  const peer = await peerOf(context, await sideNow(context, cluster));
  const order = (wanted?: number[]) => ({ job: context.jobId, ...(wanted !== undefined && { wanted }) });
  return {
    own: (wanted) => drillRows(context, cluster, order(wanted)),
    peer: (wanted) => peer.call(drillRowsCall, order(wanted), context.signal),
  };
}

/** Writes while `work` runs. An end that does not answer has acknowledged nothing. */
async function writing<T>(context: Context, end: End, work: Promise<T>): Promise<readonly [T, number[]]> {
  const ids: number[] = [];
  const over = new AbortController();
  const write = async (): Promise<void> => {
    while (!over.signal.aborted && !context.signal.aborted) {
      const [answer] = await Promise.allSettled([end()]);
      if (answer.status === 'fulfilled') ids.push(...answer.value.ids);
      else await pause(afterFailureMs, context.signal);
    }
  };
  const [result] = await Promise.all([work.finally(() => over.abort()), write()]);
  return [result, ids];
}

const maySwitch = async (context: Context, cluster: ClusterId): Promise<boolean> =>
  (await readNote(context, cluster, drillNote)) === context.jobId;

/** The switch is only possible when both sides have ended the one before. */
async function awaitSettled(context: Context, cluster: ClusterId): Promise<SideRole> {
  await until(context.signal, patienceMs, 'the standby to follow', async () => {
    const { state, peer } = await greet(context, await sideNow(context, cluster));
    if (!(await maySwitch(context, cluster)))
      throw new KlusterError('pair_wrong_state', 'the drill ends, because a cluster was promoted');
    return (state === 'running' && peer.state === 'running') || `the clusters are ${state} and ${peer.state}`;
  });
  return (await sideNow(context, cluster)).role;
}

const failed = (message: string): KlusterError => new KlusterError('standby_drill_failed', message);

/** @returns the number of acknowledged rows */
async function prove(
  context: Context,
  [former, next]: readonly [End, End],
  before: number[],
): Promise<number> {
  const ids = [...before];
  await until(context.signal, patienceMs, 'the new primary to accept writes', async () => {
    const answer = await next();
    ids.push(...answer.ids);
    return answer.ids.length > 0 || answer.failure;
  });
  if ((await former()).ids.length > 0) throw failed('both clusters accept writes');
  const { ids: lost } = await next(ids);
  if (lost.length === 0) return ids.length;
  throw failed(`the new primary lacks ${String(lost.length)} of ${String(ids.length)} acknowledged rows`);
}

interface Drill {
  readonly cluster: ClusterId;
  readonly shards: number;
  /** Of each switch. */
  readonly paras: JsonObject;
}

function switchStep({ cluster, paras }: Drill, key: keyof typeof drillPaths, title: string): Step<Services> {
  const child = childJob({
    key,
    title,
    deadlineMs: 600_000,
    jobType: 'manualsw_rcr',
    paras: () => paras,
    result: (job) => manualswRcr.attachment(job)?.['pause_ms'] ?? null,
  });
  return {
    ...child,
    async run(context): Promise<Static<typeof SwitchResult>> {
      const { own, peer } = await endsOf(context, cluster);
      const ends = key === 'there' ? ([own, peer] as const) : ([peer, own] as const);
      await awaitSettled(context, cluster);
      const first = await ends[0]();
      const [output, ids] = await writing(context, ends[0], child.run(context));
      const writes = await prove(context, ends, [...first.ids, ...ids]);
      const pauseMs = typeof output === 'number' ? output : null;
      const stopped = pauseMs === null ? '' : `writes stopped for ${String(pauseMs)} ms; `;
      await context.note(`${title}: ${stopped}all ${String(writes)} acknowledged rows are there`);
      return { pauseMs, writes };
    },
  };
}

async function onPrimary(context: Context, cluster: ClusterId, statements: readonly string[]): Promise<null> {
  const comp = await servingComputeNode(context, cluster);
  await onCompute(context, comp, drillDatabase, async (session) => {
    for (const statement of statements) await session.query(statement);
  });
  return null;
}

const dropping = ({ jobId }: Context): string => `DROP SCHEMA IF EXISTS ${drillSchema(jobId)} CASCADE`;

export function drillPlan(drill: Drill): Group<Services> {
  const { cluster, shards, paras } = drill;
  return serial('rcr_drill', 'switch to the standby and back while rows are written', [
    {
      kind: 'step',
      key: 'table',
      title: 'create a table on all shards',
      deadlineMs: 600_000,
      async run(context) {
        await writeNote(context, cluster, drillNote, context.jobId);
        const schema = drillSchema(context.jobId);
        const layout = `distribute_by = id, partitions = ${String(shards)}`;
        const table = `CREATE TABLE ${schema}.writes (id bigint PRIMARY KEY) WITH (${layout})`;
        return onPrimary(context, cluster, [dropping(context), `CREATE SCHEMA ${schema}`, table]);
      },
      async undo(context) {
        // A primary needs no peer to drop its table.
        const side = await findSide(context, cluster);
        if (side !== undefined && !takesWrites(side) && !(await maySwitch(context, cluster)))
          return context.note(`drop the schema ${drillSchema(context.jobId)} on the primary cluster`);
        if (side?.role === 'standby' && (await awaitSettled(context, cluster)) === 'standby')
          await runJob(context, 'manualsw_rcr', paras);
        await onPrimary(context, cluster, [dropping(context)]);
      },
    },
    switchStep(drill, 'there', 'switch to the standby'),
    switchStep(drill, 'back', 'switch back'),
    pointOfNoReturn,
    {
      kind: 'step',
      key: 'drop',
      title: 'drop the table',
      deadlineMs: 120_000,
      async run(context) {
        await onPrimary(context, cluster, [dropping(context)]);
        await awaitSettled(context, cluster);
        return null;
      },
    },
  ]);
}
