import { withDeadline } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { readChannel, startApplier } from '../../../base/engines/mysql/replication/channel.ts';
import { serverUuid } from '../../../base/engines/mysql/replication/gtid.ts';
import { applyReceived } from '../../../base/engines/mysql/replication/interrupted-branch.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { closeFirst } from './close-first.ts';
import type { ShardAction } from '../diagnose/diagnosis.ts';
import { FailOverLog } from './fail-over-log.ts';
import { fence, type Fenced } from './fence.ts';
import { follow } from './follow.ts';
import { freeingApplier, makeRoomForWrites, type Applying } from './free-applier.ts';
import { openPrimary } from './open-primary.ts';
import { reachableCandidates } from './reachable-candidates.ts';
import { safeSuccessor } from './choose-successor.ts';
import type { RepairContext } from './repair-context.ts';
import { Rerouting } from './rerouting.ts';

type FailOver = Extract<ShardAction, { kind: 'fail_over' | 'hand_over' }>;

const applyWaitSeconds = 30;
/** In ms; replicas that do not follow by then are repaired by later checks. */
const othersWaitMs = 5000;

/**
 * Gives an rbr shard another primary. It never waits for the old primary. Only a primary that still answers
 * (`hand_over`) is closed first, with a short deadline.
 *
 * 1. fence: the replicas stop receiving. From then on the old primary gets too few acknowledgements to commit
 *    anything, even if it still runs.
 * 2. choose: at least n-k+1 of n replicas are fenced (k acknowledgements per commit), so at least one of them
 *    has each acknowledged transaction. The successor must have the transactions of all fenced replicas.
 * 3. apply: the successor applies everything it has received; its relay logs are kept until then. Meanwhile
 *    the other replicas apply what they have received and start to follow the successor, because its first
 *    commit needs them.
 * 4. promote: the new primary is recorded under the epoch. A manager that no longer leads fails here.
 * 5. open: the successor accepts writes, unless too few replicas can follow it. Then the compute nodes, which
 *    were connected before, route their sessions to it. (Earlier sessions would find a closed server and have
 *    to wait again.)
 *
 * If the manager dies, the next one finds a state that it can repair. Before `promote` the primary is still
 * lost, and the failover starts again. After `promote` the new primary is closed, replicas follow a wrong
 * source, or routes are stale; the health loop has an action for each of these states.
 */
export async function failOver(context: RepairContext, action: FailOver, signal: AbortSignal): Promise<void> {
  // Checked before anything is changed or recorded.
  const required = action.kind === 'hand_over';
  const fit = required ? await reachableCandidates(context, action, signal) : action.candidates;
  const log = new FailOverLog(context, action.node, signal);
  const reached = (step: string): void => context.faultPoint(`fail_over:${step}`);
  const { access } = context;
  const rerouting = new Rerouting(context, signal);
  try {
    if (action.kind === 'hand_over') log.add('close', await closeFirst(context, action.node, signal));
    const fenced = await fence({ ...action, access }, signal);
    log.add('fence', `stopped receiving: ${fenced.map(({ node }) => colonAddress(node)).join(', ')}`);
    reached('fence');
    const { successor, leftOut } = safeSuccessor(fenced, action.quorum, { fit, required });
    log.chosen(successor.node);
    const without = leftOut.map(({ node, gtids }) => `; left out ${colonAddress(node)}: ${gtids.toString()}`);
    log.add('choose', `${colonAddress(successor.node)} has every transaction${without.join('')}`);
    const others = fenced
      .filter((other) => other !== successor && !leftOut.includes(other))
      .map(({ node }) => node);
    const following = followAll(context, { others, primary: successor.node }, signal);
    const told = (text: string): void => {
      context.logger.warn({ shard: context.shard.name, cluster: context.cluster.id }, text);
      log.add('apply', text);
    };
    await applyAll(context, { ...successor, told }, signal, async (session) => {
      const uuid = await serverUuid(session);
      log.add('apply', 'everything received is applied');
      reached('apply');
      await Promise.all([
        promote(context, { successor: successor.node, uuid, log }, signal),
        makeRoomForWrites(session, told),
      ]);
    });
    reached('promote');
    await open(context, { rerouting, successor: successor.node, promised: others.length, log }, signal);
    reached('open');
    log.add('follow', await following);
    await log.written();
  } catch (error) {
    signal.throwIfAborted();
    log.add('Fail', errorText(error));
    await log.written();
    throw error;
  } finally {
    rerouting.close();
  }
}

/** Waits until the successor has applied everything it has received, then continues with `goOn`. */
async function applyAll(
  { access }: RepairContext,
  { node, gtids, told }: Fenced & Pick<Applying, 'told'>,
  signal: AbortSignal,
  goOn: (session: SqlSession) => Promise<void>,
): Promise<void> {
  return access.mysql(node, signal, async (session) => {
    // The applier does not start by itself after a restart of the replica.
    if ((await readChannel(session)) !== null) await startApplier(session);
    const wait = (): Promise<boolean> => applyReceived(session, gtids.toString(), applyWaitSeconds);
    if (await freeingApplier({ access, node, told }, wait, signal)) return goOn(session);
    throw new KlusterError(
      'engine_sql',
      `${colonAddress(node)} has not applied what it received within ${String(applyWaitSeconds)} s`,
    );
  });
}

interface Promotion {
  readonly successor: StorageNode;
  readonly uuid: string;
  readonly log: FailOverLog;
}

async function promote(
  { ledger }: RepairContext,
  { successor, uuid, log }: Promotion,
  signal: AbortSignal,
): Promise<void> {
  await log.written();
  const step = log.step('promote', `${colonAddress(successor)} is the primary`);
  await ledger.setPrimary(successor, { uuid, step }, signal);
}

/**
 * Makes the other nodes follow the new primary. Later checks repair the nodes that fail here.
 * @returns the outcome in words
 */
async function followAll(
  context: RepairContext,
  { others, primary }: { readonly others: readonly StorageNode[]; readonly primary: StorageNode },
  signal: AbortSignal,
): Promise<string> {
  const outcomes = await Promise.all(
    others.map((node) =>
      withDeadline(othersWaitMs, signal, (bounded) =>
        follow(context, { kind: 'follow', node, primary }, bounded),
      ).then(() => `${colonAddress(node)} follows`, errorText),
    ),
  );
  return outcomes.length === 0 ? 'there was no other node to follow it' : outcomes.join('; ');
}

interface Opening {
  readonly rerouting: Rerouting;
  readonly successor: StorageNode;
  /** Number of replicas that are starting to follow the successor. */
  readonly promised: number;
  readonly log: FailOverLog;
}

/**
 * Opens the successor and updates the routes. A compute node that does not answer gets its route from a later
 * check.
 */
async function open(
  context: RepairContext,
  { rerouting, successor, promised, log }: Opening,
  signal: AbortSignal,
): Promise<void> {
  const at = colonAddress(successor);
  let opening: Promise<boolean> | undefined;
  let accepts = false;
  const opened = new Promise<void>((resolve, reject) => {
    const onOpen = (): void => {
      accepts = true;
      resolve();
    };
    opening = openPrimary(context, { node: successor, promised, onOpen }, signal);
    opening.then(() => {
      resolve();
    }, reject);
  });
  const rerouted = rerouting.reroute(opened, othersWaitMs);
  await opened;
  log.add('open', accepts ? `${at} accepts writes` : `${at} stays read-only until enough replicas follow it`);
  const { done, failed } = await rerouted;
  const told = done.map((name) => `${name} uses ${at}`);
  log.add('reroute', [...told, ...failed].join('; ') || 'there is no compute node');
  await opening;
}
