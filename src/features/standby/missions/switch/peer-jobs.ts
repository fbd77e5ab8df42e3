/** A switch runs where the primary is, and a return where the deposed cluster is. A request at the other site asks for it. */
import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { findIdempotentJob } from '../../../../control/catalog/jobs.ts';
import { isDeadlineError, withDeadline } from '../../../../base/core/abort.ts';
import { isErrorName, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId, JobId } from '../../../../base/core/ids.ts';
import { ownJob } from '../../../../control/jobs/directory.ts';
import type { JobView } from '../../../../control/jobs/mission.ts';
import type { RetryPolicy, Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { definePeerCall, peerError } from '../../../../base/core/pairs/peer.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { peerOf, sideNow, type Scope } from '../pair/sides.ts';
import { reportProgress } from '../../../../base/core/progress.ts';

const Order = Type.Union([
  Type.Object({ jobType: Type.Literal('manualsw_rcr'), limitSeconds: Type.Integer() }),
  Type.Object({ jobType: Type.Literal('return_rcr'), discardsUnsaved: Type.Boolean() }),
]);
type Order = Static<typeof Order>;

/** The outputs of its steps, by their paths below the job. */
export const PeerJobOutput = Type.Record(Type.String(), Type.Unknown());

const Ended = Type.Object({
  id: Type.Integer(),
  error: Type.Union([Type.Object({ kind: Type.String(), message: Type.String() }), Type.Null()]),
  notes: Type.Array(Type.String()),
  /** JSON of `PeerJobOutput`. */
  outputs: Type.String(),
});

const jobCall = definePeerCall({
  name: 'run-job',
  change: 'run a switch or a return',
  request: Type.Object({ askingJob: Type.Integer(), order: Order, isCancelled: Type.Boolean() }),
  /** `runs`: ask again. `none`: it was cancelled before it was submitted. */
  answer: Type.Union([Ended, Type.Enum(['runs', 'none'])]),
  deadlineMs: 30_000,
});

const waitMs = 3000;

export const outputsOf = ({ steps }: Pick<JobView, 'steps'>): Static<typeof PeerJobOutput> =>
  Object.fromEntries(
    steps.flatMap(({ path, output }) =>
      output === undefined ? [] : [[path.slice(path.indexOf('/') + 1), output]],
    ),
  );

/** @returns false if the job has ended, or must be finished */
export function cancelIfPossible({ services }: Scope, id: JobId): Promise<boolean> {
  return services.jobs.cancel(id).then(
    () => true,
    (error: unknown) => {
      if (error instanceof KlusterError && error.kind === 'job_not_cancellable') return false;
      throw error;
    },
  );
}

export const jobHandler = definePeerHandler(jobCall, async (scope, { askingJob, order, isCancelled }) => {
  const { services, signal, side } = scope;
  const idempotencyKey = `pair-${side.pair}-${String(askingJob)}`;
  const found = await services.catalog.database.read((sql) => findIdempotentJob(sql, idempotencyKey), signal);
  if (found === undefined && isCancelled) return 'none' as const;
  const own =
    order.jobType === 'manualsw_rcr'
      ? // It must not switch back if another job is faster.
        { allow_sw_delay: String(order.limitSeconds), slave_info: { cluster_id: String(side.peer.cluster) } }
      : { discard_unsaved: order.discardsUnsaved ? '1' : '0' };
  const submission = ownJob(order.jobType, {
    cluster_id: String(side.cluster),
    rcr_id: String(side.rcrId),
    ...own,
  });
  const id = found?.id ?? (await services.jobs.submit({ ...submission, userName: 'peer', idempotencyKey }));
  if (isCancelled) await cancelIfPossible(scope, id);
  try {
    const job = await withDeadline(waitMs, signal, (bounded) =>
      services.jobs.waitForChild(id, null, bounded),
    );
    const error = job.error && { kind: job.error.kind, message: job.error.message };
    return { id, error, notes: [...job.notes], outputs: JSON.stringify(outputsOf(job)) };
  } catch (error) {
    if (signal.aborted || !isDeadlineError(error)) throw error;
    return 'runs' as const;
  }
});

/** The delays add up to one or two minutes: enough for the restart of a manager. */
const patient: RetryPolicy = {
  attempts: 40,
  firstDelayMs: 300,
  maximumDelayMs: 3000,
  isPassing: isUnreachable,
};

function isUnreachable(error: unknown): boolean {
  return error instanceof KlusterError && (error.kind === 'pair_unreachable' || error.kind === 'metadata');
}

async function endOf(
  context: Context,
  cluster: ClusterId,
  request: { readonly order: Order; readonly isCancelled: boolean },
) {
  for (;;) {
    const peer = await peerOf(context, await sideNow(context, cluster));
    const answer = await peer.call(jobCall, { ...request, askingJob: context.jobId }, context.signal);
    if (answer !== 'runs') return answer;
    // The steps of the other job have their own deadlines.
    reportProgress(context.signal);
  }
}

const peerJobPath = 'at_peer';

/** Lets the installation of the peer run the job, and waits for its end. The output is `PeerJobOutput` as text. */
export function peerJobStep(cluster: ClusterId, order: Order, title: string): Step<Services> {
  return {
    kind: 'step',
    key: peerJobPath,
    title,
    deadlineMs: 14 * 86_400_000,
    retry: patient,
    async run(context) {
      const job = await endOf(context, cluster, { order, isCancelled: false });
      if (job === 'none') throw new TypeError('the peer has not submitted the job');
      for (const note of job.notes) await context.note(note);
      if (job.error === null) return job.outputs;
      const { kind, message } = job.error;
      // Not a kind for which this step is repeated.
      const own =
        isErrorName(kind) && !isUnreachable(new KlusterError(kind, message)) ? kind : 'pair_wrong_state';
      throw peerError(own, `job ${String(job.id)} at the other site: ${message}`);
    },
    async undo(context) {
      const job = await endOf(context, cluster, { order, isCancelled: true }).catch(
        async (error: unknown) => {
          if (!isUnreachable(error)) throw error;
          await context.note(
            'the other site does not answer, and may still run the job: look at the state of the pair',
          );
          return 'none' as const;
        },
      );
      if (job !== 'none' && job.error === null)
        throw new KlusterError(
          'pair_wrong_state',
          `job ${String(job.id)} at the other site has succeeded already, and stays`,
        );
    },
  };
}

/** Of the steps that have done the work, here or at the peer. */
export function workOutputs(job: JobView): Static<typeof PeerJobOutput> {
  const own = outputsOf(job);
  const text = own[peerJobPath];
  return typeof text === 'string' ? Value.Parse(PeerJobOutput, JSON.parse(text)) : own;
}
