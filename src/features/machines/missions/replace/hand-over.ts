import { clusterId } from '../../../../base/core/ids.ts';
import type { StorageNode } from '../../../../base/core/model.ts';
import { until } from '../../../../base/core/timing.ts';
import { runJobIfNeeded } from '../../../../control/missions/child-job.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readVariables, type NodeVariables } from '../../../../control/missions/shapes/read-variables.ts';
import { earlierSuccessors } from '../../catalog/successors.ts';
import { wholeOf } from './needs.ts';
import type { ReplacedServer } from './parameters.ts';

// Gives a successor what an operator has set for its predecessor.

/** In ms; a job of an earlier attempt may be restarting the successor. */
const restartMs = 120_000;

/** Null if one of them is gone. */
async function bothNodes(
  { services: { catalog }, signal }: Context,
  server: ReplacedServer,
): Promise<{ readonly former: StorageNode; readonly successor: StorageNode } | null> {
  const nodes = await catalog.readStorageNodes({ clusterId: clusterId(server.clusterId) }, signal);
  const made = (await catalog.database.read(earlierSuccessors, signal)).get(server.instanceId);
  const former = nodes.find(({ instanceId }) => instanceId === server.instanceId);
  const successor = nodes.find(({ instanceId }) => instanceId === made);
  return former === undefined || successor === undefined ? null : { former, successor };
}

/** Otherwise a successor would get no reads beside nodes with weights, or reads that its predecessor was kept from. */
export async function handOverReads(context: Context, server: ReplacedServer): Promise<void> {
  const { database, storageNodes } = context.services.catalog;
  const both = await bothNodes(context, server);
  if (both === null) return;
  await database.write(async (sql) => {
    const weight = (await storageNodes.roWeight(sql, both.former)) ?? 0;
    if (weight !== 0) await storageNodes.setRoWeight(sql, both.successor, weight);
  }, context.signal);
}

/** A new shard has only the variables that all others have. */
export async function handOverVariables(context: Context, server: ReplacedServer): Promise<void> {
  const both = await bothNodes(context, server);
  if (both === null) return;
  const { former, successor } = both;
  const whole = await wholeOf(context, former.clusterId);
  const shards = [former, successor].flatMap((node) => whole.shards.filter(({ id }) => id === node.shardId));
  let answers: readonly NodeVariables[] = [];
  await until(context.signal, restartMs, `the variables of ${server.name} and its successor`, async () => {
    answers = (await readVariables(context, { ...whole, comps: [] }, shards)).shards.flat();
    return answers.length === 2 || 'one of them does not answer';
  });
  const [old, made] = answers;
  if (old === undefined || made === undefined) throw new TypeError('an answer is missing');
  const target = { cluster_id: former.clusterId, machine_type: 'storage', shard_id: successor.shardId };
  // A character set resets its collation, which follows it in the alphabet.
  for (const variable of [...old.own.keys(), ...old.secret].toSorted()) {
    const value = old.all.get(variable);
    const key = `job${String(context.jobId)}:shard${String(server.id)}:${variable}`;
    await runJobIfNeeded(context, { jobType: 'set_cluster_variable', key }, () =>
      Promise.resolve(made.all.get(variable) === value ? null : { ...target, variable, value }),
    );
  }
  if (whole.shards.length > 2)
    await context.note(
      `the successor of ${server.name} is the last shard: export fleet files again that have variables of single shards`,
    );
}
