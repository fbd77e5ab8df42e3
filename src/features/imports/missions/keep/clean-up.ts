import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { ImportRecord } from '../../../../control/catalog/imports/imports.ts';
import { undefineTarget } from '../../engines/postgres/define/define-target.ts';
import { openCluster, passClusterGate, type Stage } from '../../engines/postgres/gate/cluster-gate.ts';
import { copySequencesToSource } from '../../engines/postgres/gate/sequences.ts';
import { sealSourceGate } from '../../engines/postgres/gate/source-gate.ts';
import { removeSourceGate } from '../../engines/postgres/gate/source-triggers.ts';
import { removeFromTarget } from '../../engines/postgres/rows/position.ts';
import { removeFromSource } from '../../engines/postgres/rows/publication.ts';
import { removeWayBack } from '../../engines/postgres/way-back/prepare.ts';
import { onCluster, onSource, planOf, readImports, type Scope } from './sides.ts';
import { activate, targetOf } from './target.ts';
import { keepWorker } from './worker.ts';

function stageOf({ cutOverAt, returnedAt }: ImportRecord): Stage {
  if (cutOverAt === null) return 'following';
  return returnedAt === null ? 'cut over' : 'returned';
}

/** An earlier attempt may have dropped the database, or the job may not have made it. */
function inDatabase(
  scope: Scope,
  one: ImportRecord,
  run: (session: SqlSession) => Promise<void>,
): Promise<void> {
  if (one.isClusterLost) return Promise.resolve();
  return onCluster(scope, one, run).catch((error: unknown) => {
    if (!(error instanceof EngineSqlError && error.sqlState === '3D000')) throw error;
  });
}

async function cleanSource(scope: Scope, one: ImportRecord): Promise<void> {
  const { id, name, sourceEnd, phase } = one;
  if (sourceEnd === 'lost') return;
  await onSource(scope, id, async (session) => {
    await removeFromSource(session, name, scope.signal);
    await removeWayBack(session, name);
    if (sourceEnd === 'open' && stageOf(one) === 'cut over') {
      // Otherwise its next rows would get numbers that the way back has written.
      const { sequences } = await planOf(scope, id);
      await inDatabase(scope, one, (cluster) => copySequencesToSource(cluster, session, sequences));
    }
    const staysClosed = phase === 'finishing' && stageOf(one) === 'cut over' && sourceEnd !== 'open';
    await (staysClosed ? sealSourceGate(session, name) : removeSourceGate(session, name, scope.signal));
  });
}

/** Another import may have found the roles of this one, and its applications may log in with them. */
async function sharesRoles(scope: Scope, { id, cluster, startedAt }: ImportRecord): Promise<boolean> {
  const all = await readImports(scope, (imports, sql) => imports.list(sql, cluster));
  return all.some(
    (other) =>
      other.id !== id && other.phase !== 'cancelled' && (other.endedAt === null || other.endedAt > startedAt),
  );
}

async function cleanCluster(scope: Scope, one: ImportRecord): Promise<void> {
  const { name, phase, isClusterLost } = one;
  if (isClusterLost) return;
  const stage = stageOf(one);
  if (phase === 'cancelling') {
    const target = await targetOf(scope, one, stage);
    const newRoles = (await sharesRoles(scope, one)) ? [] : target.plan.newRoles;
    await undefineTarget({ ...target, plan: { ...target.plan, newRoles } });
  }
  await activate(scope, one.id);
  // After a return the copy is outdated. An application that still connects to it must not write there.
  if (stage !== 'returned') await inDatabase(scope, one, (session) => openCluster(session, name));
}

/** Removes what an import has made, and ends it. */
export async function cleanUp(scope: Scope, one: ImportRecord): Promise<void> {
  const { id, name, phase } = one;
  await keepWorker(scope, id);
  // Without its position an operation on a silent machine cannot begin again. But the source must not wait for a cluster
  // that is down.
  const [fenced] = await Promise.allSettled([
    inDatabase(scope, one, async (session) => {
      await passClusterGate(session, name, stageOf(one));
      await removeFromTarget(session, name);
    }),
  ]);
  await cleanSource(scope, one);
  if (fenced.status === 'rejected') throw fenced.reason;
  await cleanCluster(scope, one);
  const { database, imports } = scope.services.catalog;
  await database.write(
    (sql) => imports.end(sql, id, phase === 'cancelling' ? 'cancelled' : 'finished'),
    scope.signal,
  );
}
