import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { readComparedValues } from '../../../base/engines/mysql/replication/clone-conditions.ts';
import { whyRefused } from '../../../base/engines/mysql/variables/managed-variables.ts';
import { persistedVariables, persistWhenever } from '../../../base/engines/mysql/variables/variables.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { type NodePlace, type ShardNow } from './shard-now.ts';

/** Variables that were set with set_variable; a clone does not copy them. Harmful values are left out. */
export async function variablesOf(session: SqlSession): Promise<Record<string, string>> {
  const persisted = new Map(await persistedVariables(session));
  // A character set and a collation overwrite each other, so one of the stored values may be outdated.
  for (const [name, value] of await readComparedValues(session))
    if (persisted.has(name)) persisted.set(name, value);
  return Object.fromEntries([...persisted].filter(([name, value]) => whyRefused(name, value) === undefined));
}

/** Sets the variables on a new node and restarts it if necessary. Can be repeated. */
export async function copyVariables(
  context: StepContext<Services>,
  now: Pick<ShardNow, 'access'>,
  target: NodePlace,
  variables: Readonly<Record<string, string>>,
): Promise<void> {
  const { services, signal, jobId } = context;
  const refused: string[] = [];
  const restart = await now.access.mysql(target, signal, async (session) => {
    let needed = false;
    // A character set resets its collation, which follows it in the alphabet.
    for (const [name, value] of Object.entries(variables).toSorted(([a], [b]) => a.localeCompare(b))) {
      try {
        const when = await persistWhenever(session, name, { value, valueType: undefined });
        needed ||= when === 'at_next_start';
      } catch (error) {
        if (!(error instanceof EngineSqlError) || error.connectionLost) throw error;
        refused.push(`${name}: ${errorText(error)}`);
      }
    }
    return needed;
  });
  for (const reason of refused)
    await context.note(`a variable is not set on ${target.instanceId}: ${reason}`);
  if (!restart) return;
  const agent = services.agents.of(target);
  await agent.restart(target.instanceId, `job${String(jobId)}-variables`, { signal });
}
