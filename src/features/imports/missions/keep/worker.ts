import Value from 'typebox/value';
import { withDeadline } from '../../../../base/core/abort.ts';
import type { OperationView } from '../../../../base/core/agent-protocol.ts';
import { errorText, fromReport, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ComputeNode } from '../../../../base/core/model.ts';
import { isStaleEpoch } from '../../../../control/jobs/environment.ts';
import { KeyedMutex } from '../../../../control/jobs/keyed-mutex.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import { servingComps } from '../../../../control/missions/clusters/database-session.ts';
import { requestSignature } from '../../../../base/core/trust/seal.ts';
import type { ImportRecord, Worker, WorkSeen } from '../../../../control/catalog/imports/imports.ts';
import type { ImportAccounts, ImportRequest } from '../../core/import-request.ts';
import { beforeCutOver } from '../../../../base/core/imports/import-status.ts';
import { firstRevision } from '../../core/next-revision.ts';
import type { ImportPlan } from '../../core/plan.ts';
import { RowsFacts } from '../../core/rows-progress.ts';
import type { SourceAddress } from '../../../../base/core/imports/source-address.ts';
import { WayBackFacts } from '../../core/way-back.ts';
import { addressOf, changeImport, importNow, planOf, type Scope } from './sides.ts';

// One operation of one agent moves the changes of an import. Jobs and the watch only change the record of the import, and
// call `keepWorker`, which brings the agents into line with it.

const rowsKind = 'import-rows';
const wayBackKind = 'import-way-back';

/** In ms since its start; a failed operation is not started again earlier. */
const againMs = { [rowsKind]: 2000, [wayBackKind]: 10_000 };
const removalMs = 15_000;
/** In ms; figures that have not changed are stored this often, so that readers can trust them. */
const storeMs = 5000;
/** After so many equal errors the job of an import gives up. Later only the limit of the slot ends the attempts. */
const mostFailures = 5;

const turns = new KeyedMutex();

function wantedKind({ phase, failure, hasSlot }: ImportRecord): keyof typeof againMs | null {
  if (['copying', 'comparing', 'following', 'cutting_over'].includes(phase))
    return failure === null ? rowsKind : null;
  // The slot would send the changes of the way back to the cluster again.
  return (phase === 'cut_over' || phase === 'returning') && !hasSlot ? wayBackKind : null;
}

const keyOf = ({ name }: ImportRecord, { turn }: Worker): string => `${name}-${String(turn)}`;

/** Ends an import that has not been cut over. The watch then removes its slot. */
export async function stopImport(scope: Scope, id: number, error: KlusterError): Promise<void> {
  scope.services.logger.error({ import: id, reason: error.message }, 'an import has stopped');
  await changeImport(
    scope,
    id,
    { failure: error.message, failureKind: error.kind, failureValues: error.userValues },
    [...beforeCutOver, 'cutting_over'],
  );
}

/** @throws KlusterError why the import has stopped */
export function throwIfStopped({ failure, failureKind, failureValues }: ImportRecord): void {
  if (failure !== null)
    throw fromReport({ kind: failureKind ?? '', message: failure, user_values: failureValues });
}

/**
 * Starts, replaces or ends the operation as the phase of the import demands, and stores its progress.
 * @returns its facts; null if none runs with the present settings
 */
export async function keepWorker(scope: Scope, id: number): Promise<RowsFacts | WayBackFacts | null> {
  const { name } = await importNow(scope, id);
  return turns.run(name, async () => {
    const one = await importNow(scope, id);
    const kind = wantedKind(one);
    if (kind === null) return dismiss(scope, one, null).then(() => null);
    try {
      return await keep(scope, one, kind);
    } catch (error) {
      if (scope.signal.aborted || isStaleEpoch(error)) throw error;
      await see(scope, one, { lagMs: null, problem: errorText(error) });
      return null;
    }
  });
}

/**
 * Stores a plan, unless a cut-over has begun. It takes a turn, so that `keepWorker` replaces the operation.
 * @param turn it is stored only while this is the newest
 */
export async function replacePlan(
  scope: Scope,
  { id, name }: ImportRecord,
  plan: ImportPlan,
  turn?: number,
): Promise<void> {
  const { database, imports } = scope.services.catalog;
  await turns.run(name, () =>
    database.write(async (sql) => {
      const one = await imports.find(sql, id);
      if (one === undefined || (turn ?? one.turn) !== one.turn) return;
      if (await imports.change(sql, id, { turn: one.turn + 1 }, beforeCutOver))
        await imports.setPlan(sql, id, plan);
    }, scope.signal),
  );
}

/** Without what only the manager needs, because a request has a limit. */
function forAgent(plan: ImportPlan): ImportPlan {
  return { ...plan, inventory: [], ...(plan.revision?.number === 0 && { revision: firstRevision([]) }) };
}

/** Everything in a request that can change. */
interface Orders {
  readonly kind: keyof typeof againMs;
  readonly source: SourceAddress;
  readonly comps: readonly ComputeNode[];
  readonly accounts: ImportAccounts;
  readonly settings: string;
  readonly access: string;
}

async function ordersOf(scope: Scope, one: ImportRecord, kind: Orders['kind']): Promise<Orders> {
  const { services, signal } = scope;
  const [source, comps, stored] = await Promise.all([
    addressOf(scope, one.id),
    servingComps(services, one, signal),
    readClusterAccounts(services, one.cluster, signal),
  ]);
  const { compute_superuser: compute, management: log } = stored;
  const accounts = {
    compute: { user: compute.user, password: compute.password },
    log: { user: log.user, password: log.password },
  };
  const digest = (...parts: readonly unknown[]): string =>
    requestSignature(services.installationSecret, JSON.stringify([one.name, ...parts])).slice(0, 16);
  return {
    kind,
    source,
    comps,
    accounts,
    settings: digest(kind, source, one.bytesPerSecond, one.comparison),
    access: digest(
      accounts,
      comps.map(({ id }) => id),
    ),
  };
}

async function keep(
  scope: Scope,
  one: ImportRecord,
  kind: Orders['kind'],
): Promise<RowsFacts | WayBackFacts | null> {
  const orders = await ordersOf(scope, one, kind);
  const machines = orders.comps.filter(({ hostaddr }) => !scope.services.liveness.isSilent(hostaddr));
  const worker = one.workers.find(
    ({ turn, settings, hostaddr }) =>
      turn === one.turn &&
      settings === orders.settings &&
      machines.some((comp) => comp.hostaddr === hostaddr),
  );
  const view = worker === undefined ? undefined : await viewOf(scope, one, worker);
  if (worker !== undefined && view?.state === 'running') {
    const facts = await seeProgress(scope, one, view);
    // Open connections outlast a new password, so only an operation that waits needs the new one.
    if ((facts?.error ?? null) === null || worker.access === orders.access) {
      await dismiss(scope, one, worker);
      return facts;
    }
  }
  const failures = worker === undefined ? 0 : await judgeFailure(scope, one, worker, view?.error ?? null);
  if (failures === null || (worker !== undefined && Math.abs(Date.now() - worker.startedAt) < againMs[kind]))
    return null;
  // In turns, because a machine may be unable to reach the source, or have an agent of an earlier version.
  const machine = machines[one.turn % machines.length];
  if (machine === undefined)
    throw new KlusterError(
      'agent_unreachable',
      'no agent on a machine with a compute node of the cluster answers',
    );
  await start(scope, one, { ...orders, machine, failures });
  return null;
}

function viewOf(
  { services, signal }: Scope,
  one: ImportRecord,
  worker: Worker,
): Promise<OperationView | undefined> {
  return services.agents
    .of(worker)
    .operation(keyOf(one, worker), { signal })
    .catch((error: unknown) => {
      if (error instanceof KlusterError && error.kind === 'operation_not_found') return undefined;
      throw error;
    });
}

/** @returns the number of failures in a row; null if the import has stopped */
async function judgeFailure(
  scope: Scope,
  one: ImportRecord,
  worker: Worker,
  error: OperationView['error'],
): Promise<number | null> {
  if (error === null) return 0;
  const { kind, message } = error;
  const failures = one.workSeen?.problem === message ? worker.failures + 1 : 1;
  const isAway = kind === 'import_source_unreachable' || kind === 'import_source_refused';
  const isInJob = one.phase === 'copying' || one.phase === 'comparing';
  const isFinal = kind.startsWith('import_') || (isInJob && failures >= mostFailures);
  // The way back continues when somebody has mended what it has stumbled over.
  if (worker.kind === rowsKind && isFinal && !isAway) {
    await stopImport(scope, one.id, fromReport(error));
    return null;
  }
  await see(scope, one, { lagMs: null, problem: message, problemValues: [...(error.user_values ?? [])] });
  return failures;
}

async function start(
  scope: Scope,
  one: ImportRecord,
  orders: Orders & { readonly machine: ComputeNode; readonly failures: number },
): Promise<void> {
  const { kind, source, comps, accounts, settings, access, machine, failures } = orders;
  const { hostaddr, agentPort } = machine;
  const turn = one.turn + 1;
  const worker = { hostaddr, agentPort, turn, kind, settings, access, failures, startedAt: Date.now() };
  const workers = [...(await dismiss(scope, one, null)), worker];
  // Recorded first, so that no operation is unknown.
  if (!(await changeImport(scope, one.id, { turn, workers }, [one.phase]))) return;
  const host = scope.services.agents.of(worker);
  const common: ImportRequest = {
    name: one.name,
    sealedSource: host.seal('import-source', JSON.stringify(source)),
    comps: [machine, ...comps.filter((comp) => comp !== machine)].map((comp) => ({
      hostaddr: comp.hostaddr,
      port: comp.port,
    })),
    database: one.database,
    sealedAccounts: host.seal('operation-passwords', JSON.stringify(accounts)),
    turn,
  };
  const { bytesPerSecond, comparison } = one;
  const request =
    kind === rowsKind
      ? { ...common, plan: forAgent(await planOf(scope, one.id)), bytesPerSecond, comparison }
      : common;
  await host.beginOperation(keyOf(one, worker), { kind, request }, { signal: scope.signal });
}

/**
 * Removes the operations except one. That of a silent machine stays recorded until the machine is back: its turn keeps it
 * from writing.
 * @returns those that are left
 */
async function dismiss(scope: Scope, one: ImportRecord, kept: Worker | null): Promise<readonly Worker[]> {
  const workers: Worker[] = [];
  for (const worker of one.workers)
    if (worker === kept || !(await remove(scope, one, worker))) workers.push(worker);
  if (workers.length < one.workers.length) await changeImport(scope, one.id, { workers });
  return workers;
}

async function remove({ services, signal }: Scope, one: ImportRecord, worker: Worker): Promise<boolean> {
  const { agents, catalog, liveness, logger } = services;
  const isDeleted = async (): Promise<boolean> =>
    (await catalog.database.read((sql) => catalog.machines.list(sql, { hostaddr: worker.hostaddr }), signal))
      .length === 0;
  if (liveness.isSilent(worker.hostaddr)) return isDeleted();
  try {
    await withDeadline(removalMs, signal, (bounded) =>
      agents.of(worker).removeOperation(keyOf(one, worker), { signal: bounded }),
    );
    return true;
  } catch (error) {
    if (signal.aborted || isStaleEpoch(error)) throw error;
    logger.warn({ import: one.id, reason: errorText(error) }, 'an operation of an import is removed later');
    return isDeleted();
  }
}

async function seeProgress(
  scope: Scope,
  one: ImportRecord,
  view: OperationView,
): Promise<RowsFacts | WayBackFacts | null> {
  const facts = view.progress?.facts;
  if (Value.Check(RowsFacts, facts)) {
    const { rows, comparison, lagMs, error, stage } = facts;
    await see(scope, one, {
      ...(stage !== 'preparing' && { copiedRows: rows }),
      ...(comparison !== null && { comparedRows: comparison.rows }),
      lagMs,
      problem: error ?? (stage === 'preparing' ? (one.workSeen?.problem ?? null) : null),
    });
    return facts;
  }
  if (!Value.Check(WayBackFacts, facts)) return null;
  await see(scope, one, { lagMs: facts.lagMs, problem: facts.error });
  return facts;
}

/** In characters. */
const longestProblem = 1000;

async function see(scope: Scope, { id, workSeen }: ImportRecord, news: Partial<WorkSeen>): Promise<void> {
  const before = workSeen ?? { at: 0, copiedRows: 0, comparedRows: 0, lagMs: null, problem: null };
  const isNew = news.problem !== undefined && news.problem !== before.problem;
  const now = { ...before, ...(isNew && { problemValues: [] }), ...news };
  now.problem = now.problem?.slice(0, longestProblem) ?? null;
  if (Value.Equal(now, before) && Math.abs(Date.now() - before.at) < storeMs) return;
  await changeImport(scope, id, { workSeen: { ...now, at: Date.now() } });
}
