import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { isLastingFault } from '../../../../base/engines/faults.ts';
import type { ImportRecord } from '../../../../control/catalog/imports/imports.ts';
import { addPartition, missingPartitions } from '../../engines/postgres/way-back/new-partitions.ts';
import { alone } from './advance.ts';
import { onCluster, onSource, planOf, type Scope } from './sides.ts';

/** Gives the cluster the partitions that the old database has got since the cut-over. */
export async function keepPartitions(scope: Scope, one: ImportRecord): Promise<void> {
  const plan = await planOf(scope, one.id);
  if (plan.partitionedTables.length === 0) return;
  // A partition with rows, or one that the cluster refuses, waits for the user. The others must not wait with it.
  const refusals: KlusterError[] = [];
  const postpone = (error: unknown): void => {
    if (!(error instanceof KlusterError && (error.kind === 'import_source_changed' || isLastingFault(error))))
      throw error;
    refusals.push(error);
  };
  await onSource(scope, one.id, (source) =>
    onCluster(scope, one, async (cluster) => {
      for (const partition of await missingPartitions({ source, cluster }, plan))
        await alone(scope, one.id, async ({ phase }) => {
          if (phase === 'cut_over')
            await addPartition({ source, cluster }, one.name, partition).catch(postpone);
        });
    }),
  );
  if (refusals[0] !== undefined) throw refusals[0];
}
