import { failureOf, runOperation } from '../../../../base/client/agent-operation.ts';
import { linkedSignal } from '../../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { isPassingFault } from '../../../../base/engines/faults.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { stopTableChange, type TableChange } from '../../catalog/table-changes.ts';
import { computeNodeOf, lookAt, type ChangePrepared } from './running-statement.ts';

/** In ms; long enough for very large tables. */
const deadlineMs = 14 * 24 * 3_600_000;
const pollMs = 300;

/** As the compute node names them. */
const copyPhases = new Set(['waiting for the job', 'copying rows']);

interface Stage extends Pick<Step<Services>, 'key' | 'title'> {
  readonly weight: number;
  /** Whether the statement has gone on to the next stage. */
  readonly isOver: (change: TableChange) => boolean;
}

const alone: Stage = { key: 'wait', title: 'wait for the statement', weight: 1, isOver: () => false };
const online: readonly Stage[] = [
  { key: 'copy', title: 'copy the rows', weight: 4, isOver: ({ phase }) => !copyPhases.has(phase) },
  { key: 'switch', title: 'compare the rows, and switch to the copy', weight: 1, isOver: () => false },
];

const operationOf = ({ jobId }: Context): string => `rewrite-${String(jobId)}`;

export function changeSteps(prepared: ChangePrepared): readonly Step<Services>[] {
  return (prepared.mailbox === null ? [alone] : online).map(({ isOver, ...stage }, index) => ({
    kind: 'step',
    ...stage,
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      await follow(context, prepared, isOver);
      return null;
    },
    ...(index === 0 ? { undo: (context: Context) => stop(context, prepared) } : {}),
  }));
}

/** The operation goes on when a stage ends, and the next stage finds it. */
async function follow(context: Context, prepared: ChangePrepared, isOver: Stage['isOver']): Promise<void> {
  const ended = linkedSignal(context.signal);
  const own = { ...context, signal: ended.signal };
  const watching = watch(own, prepared, isOver);
  const driving = drive(own, prepared).then(() => watching);
  try {
    await Promise.race([watching, driving]);
  } finally {
    ended.abort(new Error('the stage has ended'));
    ended.release();
    await Promise.allSettled([watching, driving]);
  }
}

/** @throws KlusterError table_change_failed */
async function watch(context: Context, prepared: ChangePrepared, isOver: Stage['isOver']): Promise<void> {
  for (;;) {
    const change = await lookAt(context, prepared);
    if (change === undefined || change.state === 'failed')
      throw new KlusterError(
        'table_change_failed',
        `the statement of ${prepared.user} on table ${prepared.table} has failed or was cancelled`,
      );
    if (change.state === 'done' || isOver(change)) return;
    context.work({ doing: change.phase, done: change.rowsDone, total: change.rowsTotal, unit: 'rows' });
    await sleep(pollMs, context.signal);
  }
}

/** The agent of the compute node runs the pipeline. So the job needs no machine that the statement does not need. */
async function drive(context: Context, prepared: ChangePrepared): Promise<void> {
  const { services, signal } = context;
  const { token, mailbox } = prepared;
  const node = mailbox === null ? undefined : await computeNodeOf(context, prepared);
  if (node === undefined) return;
  const accounts = await readClusterAccounts(services, clusterId(prepared.cluster), signal);
  const host = services.agents.of(node);
  const request = {
    comp: { hostaddr: node.hostaddr, port: node.port },
    sealedAccounts: host.seal(
      'operation-passwords',
      JSON.stringify({ comp: accounts.compute_superuser, log: accounts.management }),
    ),
    token,
    mailbox,
  };
  try {
    // It may have failed while no stage was watching.
    const failure = await failureOf(host, operationOf(context), signal);
    if (failure !== null && !isPassingFault(failure)) throw failure;
    await runOperation(host, { key: operationOf(context), kind: 'rewrite-table', request }, signal);
  } catch (error) {
    if (!signal.aborted && !isPassingFault(error))
      await services.catalog.database.write((sql) => stopTableChange(sql, token, errorText(error)), signal);
    throw error;
  }
}

/** The statement removes its copies itself. */
async function stop(context: Context, prepared: ChangePrepared): Promise<void> {
  const { services, signal } = context;
  await services.catalog.database.write((sql) => stopTableChange(sql, prepared.token, null), signal);
  let change = await lookAt(context, prepared, true);
  while (change?.state === 'running') {
    await sleep(pollMs, signal);
    change = await lookAt(context, prepared, true);
  }
  if (change?.state === 'done') await context.note('the statement has succeeded before it could be stopped');
}
