import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { ImportChange, ImportRecord } from '../../../../control/catalog/imports/imports.ts';
import { largeObjects } from '../../core/left-out.ts';
import type { ImportPlan } from '../../core/plan.ts';
import { endOf } from '../../core/revision.ts';
import { withFilledViews } from '../../engines/postgres/check/reading.ts';
import { readProgress } from '../../engines/postgres/define/progress.ts';
import { requireSameDefinitions } from '../../engines/postgres/definitions/fingerprint.ts';
import { beginClusterChange, type Stage } from '../../engines/postgres/gate/cluster-gate.ts';
import {
  cutOver,
  returnToSource,
  settleSwitch,
  type Sides,
  type Switched,
} from '../../engines/postgres/gate/switch.ts';
import { passSourceGate } from '../../engines/postgres/gate/source-gate.ts';
import { awaitApplied } from '../../engines/postgres/rows/slot.ts';
import { withSource } from '../../engines/postgres/source-connection.ts';
import { prepareWayBack } from '../../engines/postgres/way-back/prepare.ts';
import { awaitWayBack, endWayBack, lockForEnd, markStart } from '../../engines/postgres/way-back/state.ts';
import { addressOf, changeImport, importNow, onCluster, planOf, type Scope } from './sides.ts';

// The databases decide which side has the writes (`engines/postgres/gate/`). The record of the import only follows them.

export interface SwitchOptions {
  /** In ms; how long writes may wait, and how long attempts are repeated. */
  readonly pauseMs: number | undefined;
  readonly patienceMs: number | undefined;
  readonly reached: (place: string) => void;
}

async function sidesOf(scope: Scope, one: ImportRecord) {
  const { services } = scope;
  const [source, plan] = await Promise.all([addressOf(scope, one.id), planOf(scope, one.id)]);
  const sides: Sides = {
    name: one.name,
    plan,
    omitsLargeObjects: (plan.omissions?.names ?? plan.fingerprint.ignored ?? []).includes(largeObjects),
    withSource: (signal, run) =>
      withSource(source, signal, async (session) => {
        await passSourceGate(session, one.name);
        return run(session);
      }),
    withCluster: (signal, run) => onCluster({ services, signal }, one, run),
  };
  return { sides, plan };
}

async function record(
  scope: Scope,
  one: ImportRecord,
  stage: Stage,
  pauseMs: number | null,
): Promise<ImportRecord> {
  const now = new Date();
  // A slot that was given up after the decision has done its work.
  const switched = { cutOverAt: one.cutOverAt ?? now, failure: null, failureKind: null };
  const changes: Readonly<Record<Stage, ImportChange>> = {
    following: { phase: 'following' },
    'cut over': { ...switched, phase: 'cut_over', ...(one.cutOverAt === null && { pauseMs }) },
    returned: { ...switched, phase: 'returned', returnedAt: now, pauseMs },
  };
  await changeImport(scope, one.id, changes[stage], ['cutting_over', 'returning']);
  return importNow(scope, one.id);
}

/** Completes or gives up an interrupted switch. */
export async function settle(scope: Scope, one: ImportRecord): Promise<ImportRecord> {
  const { sides } = await sidesOf(scope, one);
  const restore = (source: SqlSession): Promise<void> => endWayBack(source, one.name);
  return record(scope, one, await settleSwitch(sides, { restore }, scope.signal), null);
}

/** For a cluster that is lost: the import is treated as if the switch had not begun. */
export function abandonSwitch(scope: Scope, one: ImportRecord): Promise<ImportRecord> {
  return record(scope, one, one.cutOverAt === null ? 'following' : 'cut over', null);
}

/** For a source that is lost. */
export async function settleByCluster(scope: Scope, one: ImportRecord): Promise<ImportRecord> {
  const stage = await onCluster(scope, one, (session) => beginClusterChange(session, one.name));
  return stage === null || stage === 'other' ? abandonSwitch(scope, one) : record(scope, one, stage, null);
}

/** The plan may have been revised just before the phase changed. */
async function requireRevised(scope: Scope, one: ImportRecord, { revision }: ImportPlan): Promise<void> {
  if (revision === undefined || revision.number === 0) return;
  const progress = await onCluster(scope, one, (session) => readProgress(session, one));
  if ((progress?.late ?? 0) < endOf(revision.late))
    throw new KlusterError(
      'import_source_changed',
      'the cluster does not have the last DDL of the source yet',
    );
}

export async function switchToCluster(
  scope: Scope,
  one: ImportRecord,
  options: SwitchOptions,
): Promise<Switched> {
  const { signal } = scope;
  const { name } = one;
  const { sides, plan } = await sidesOf(scope, one);
  await requireRevised(scope, one, plan);
  const unchanged = (source: SqlSession): Promise<void> => requireSameDefinitions(source, plan.fingerprint);
  await sides.withSource(signal, async (source) => {
    await unchanged(source);
    const { database, imports } = scope.services.catalog;
    const filled = await withFilledViews(source, plan);
    if (filled !== null) await database.write((sql) => imports.setPlan(sql, one.id, filled), signal);
    await sides.withCluster(signal, (cluster) => prepareWayBack({ source, cluster }, name, plan));
  });
  const switched = await cutOver(
    sides,
    {
      ...options,
      unchanged,
      arrived: (limited, { source }) => awaitApplied(source, name, limited),
      markStart: (_, sessions) => markStart(sessions, name),
    },
    signal,
  );
  await record(scope, one, 'cut over', switched.pauseMs);
  return switched;
}

export async function switchToSource(
  scope: Scope,
  one: ImportRecord,
  options: SwitchOptions,
): Promise<Switched> {
  const { name } = one;
  const { sides } = await sidesOf(scope, one);
  const switched = await returnToSource(
    sides,
    {
      ...options,
      arrived: (limited, { source }) => awaitWayBack(source, name, limited),
      lock: (source) => lockForEnd(source, name),
      restore: (source) => endWayBack(source, name),
    },
    scope.signal,
  );
  await record(scope, one, 'returned', switched.pauseMs);
  return switched;
}
