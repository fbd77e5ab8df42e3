import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { SourceChanged } from '../../../../../base/engines/faults.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { violatedLogRules } from '../../../../../base/engines/mysql/move-obstacles.ts';
import { logSettings } from '../../../../../base/changes/postgres/log-settings.ts';
import { SourceShards } from '../../../../../base/changes/postgres/source-shards.ts';
import type { Relation } from '../../../core/plan.ts';
import type { WayBackScope } from '../../../core/way-back.ts';
import { readClusterTables } from './cluster-tables.ts';
import { readOldTables } from './old-tables.ts';
import { dropRowIndexes } from './row-index.ts';
import { createState, dropState, openState, schemaOf } from './state-tables.ts';
import { endWayBack, type Sides } from './state.ts';

/** Why the binary logs cannot be read. They have the rows that foreign keys change, because the gate leaves this to compute nodes. */
async function logObstacles(cluster: SqlSession): Promise<readonly string[]> {
  const found: string[] = [];
  for (const shard of await new SourceShards(cluster).ids())
    for (const rule of violatedLogRules(await logSettings(cluster, shard)))
      found.push(`on shard ${String(shard)}, ${rule}`);
  return found;
}

/**
 * Creates the state of the way back in the old database. It takes too long for the pause of a cut-over.
 * @throws KlusterError import_obstacles, before anything is changed
 */
export async function prepareWayBack(
  { source, cluster }: Sides,
  name: string,
  plan: { readonly tables: readonly Pick<Relation, 'oid'>[]; readonly sequences: WayBackScope['sequences'] },
): Promise<void> {
  const tables = await readOldTables(source);
  const copied = new Set(plan.tables.map(({ oid }) => oid));
  const scope: WayBackScope = {
    copied: [...copied],
    leftOut: tables.map(({ oid }) => oid).filter((oid) => !copied.has(oid)),
    sequences: plan.sequences.map((sequence) => ({ schema: sequence.schema, name: sequence.name })),
  };
  const { layouts, misfits } = await readClusterTables(cluster, tables, scope).catch((error: unknown) => {
    throw error instanceof SourceChanged ? new KlusterError('tables_in_use', error.message) : error;
  });
  const [rights] = await source.query(
    `SELECT has_database_privilege(current_database(), 'TEMPORARY') AS has_temporary`,
  );
  const obstacles = [
    ...misfits,
    ...(await logObstacles(cluster)),
    ...(rights?.['has_temporary'] === true ? [] : ['the role needs the right TEMPORARY on the old database']),
  ];
  if (obstacles.length > 0)
    throw new KlusterError('import_obstacles', `there would be no way back: ${obstacles.join('; ')}`);
  if (!(await openState(source, name))) await createState(source, name);
  await source.execute(`UPDATE ${schemaOf(name)}.state SET layouts = $1, scope = $2 WHERE turn = 0`, [
    JSON.stringify(layouts),
    JSON.stringify(scope),
  ]);
}

/** Ends the way back, and removes all that it has made in the old database. The session must not be in a transaction. */
export async function removeWayBack(source: SqlSession, name: string): Promise<void> {
  await source.query('BEGIN');
  await endWayBack(source, name);
  await dropState(source, name);
  await source.query('COMMIT');
  await dropRowIndexes(source, name);
}
