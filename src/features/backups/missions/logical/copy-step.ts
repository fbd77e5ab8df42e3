import { Check, Parse } from 'typebox/value';
import { valuesField } from '../../../../base/core/user-values.ts';
import { CopiedTables } from '../../core/operations.ts';
import { shownTables, tablesText } from '../../../../base/core/parameters/table-name.ts';
import { runOperation, type OperationHost } from '../../../../base/client/agent-operation.ts';
import { errorText, KlusterError, userValuesOf } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../../base/core/ids.ts';
import { colonAddress, type ComputeNode } from '../../../../base/core/model.ts';
import { isAgentDown } from '../../../../base/engines/faults.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import { defaultRetry } from '../../../../control/jobs/retry.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import {
  databaseOf,
  onCompute,
  servingComputeNode,
} from '../../../../control/missions/clusters/compute-session.ts';
import { copiedItem, type LogicalRestorePrepared, type RestoredItem } from './prepared.ts';
import { makeWay, partsOf, removeUnguarded, renameTables } from './restored-tables.ts';
import { freeSequencesOf, tablesOf } from '../../engines/named-tables.ts';
import { dropGuardedTables, guardPrefix } from '../../engines/restore-guard.ts';

const deadlineMs = 24 * 3_600_000;

interface Copying {
  readonly prepared: LogicalRestorePrepared;
  /** The temporary cluster with the restored state. */
  readonly past: (context: Context) => ClusterId;
  /** The ids that its shards had in the backup, in their order. */
  readonly pastShards: (context: Context) => readonly number[];
  readonly item: RestoredItem;
}

/** A table that cannot be restored does not stop the others: it is reported at the end. */
export function copyStep(key: string, copying: Copying): Step<Services> {
  const { from } = copying.item;
  return {
    kind: 'step',
    key,
    title: `restore ${shownTables(from)}`,
    weight: 4,
    deadlineMs,
    async run(context) {
      const target = clusterId(copying.prepared.target);
      const comp = await servingComputeNode(context, target);
      const host = colonAddress(comp);
      if (context.attempt < defaultRetry.attempts) await failIfAgentIsDown(context, comp);
      try {
        return { host, error: null, complaints: await copy(context, copying, comp) };
      } catch (error) {
        context.signal.throwIfAborted();
        return { host, error: errorText(error), ...valuesField(userValuesOf(error)) };
      }
    },
    async undo(context, output) {
      if (Check(copiedItem, output) && output.error === null) return;
      const comp = await servingComputeNode(context, clusterId(copying.prepared.target));
      await discard(context, copying, comp);
    },
  };
}

const operationKey = ({ jobId, path }: Context): string =>
  `tables-${String(jobId)}-${path.replaceAll('/', '.')}`;

/** Lets the step be repeated while the agent restarts. A later failure drops the tables, so the agent could not go on with its load. */
async function failIfAgentIsDown(context: Context, comp: ComputeNode): Promise<void> {
  try {
    await isKnown(context.services.agents.of(comp), operationKey(context), context.signal);
  } catch (error) {
    // The copy meets the other errors again, and reports them.
    if (isAgentDown(error)) throw error;
  }
}

const noSuchDatabase = '3D000';

/** Ends the load, on whichever compute node it runs, and drops its incomplete tables. */
async function discard(context: Context, copying: Copying, comp: ComputeNode): Promise<void> {
  const { services, signal, jobId } = context;
  for (const one of await services.catalog.readComputeNodes({ clusterId: comp.clusterId }, signal)) {
    try {
      await services.agents.of(one).removeOperation(operationKey(context), { signal });
    } catch (error) {
      // Its load fails when the tables are gone.
      if (!(error instanceof KlusterError && error.kind === 'agent_unreachable')) throw error;
    }
  }
  try {
    await onCompute(context, comp, copying.item.to.database, async (session) => {
      if (!(await dropGuardedTables(session, guardPrefix(jobId), signal))) return;
      const { tables, parts, sequences } = await contentsOf(context, copying);
      await removeUnguarded(session, [...tables, ...parts, ...sequences]);
    });
  } catch (error) {
    if (!(error instanceof EngineSqlError && error.sqlState === noSuchDatabase)) throw error;
  }
}

/** What the temporary cluster has of the item, under the new names. */
async function contentsOf(context: Context, { past, item }: Copying) {
  const source = await servingComputeNode(context, past(context));
  return onCompute(context, source, item.from.database, async (session) => {
    await renameTables(session, item, context.signal);
    const tables = await tablesOf(session, item.to);
    return {
      tables,
      parts: await partsOf(session, tables),
      sequences: await freeSequencesOf(session, item.to),
    };
  });
}

/** @returns what psql has said about definitions, with their statements and the rows that violate them */
async function copy(context: Context, copying: Copying, to: ComputeNode): Promise<readonly string[]> {
  const { prepared, past, pastShards, item } = copying;
  const { services, signal } = context;
  const { from: name, to: wanted } = item;
  const restored = past(context);
  const source = await servingComputeNode(context, restored);
  const [there, here] = await Promise.all([
    readClusterAccounts(services, restored, signal),
    readClusterAccounts(services, to.clusterId, signal),
  ]);
  const { tables, parts, sequences } = await contentsOf(context, copying);
  const host = services.agents.of(to);
  const key = operationKey(context);
  const onTarget = (work: (session: SqlSession) => Promise<void>): Promise<void> =>
    onCompute(context, to, wanted.database, work);
  // After an interruption, existing tables may come from an earlier attempt of this step.
  if (!(await isKnown(host, key, signal))) {
    await discard(context, copying, to);
    await onTarget((session) =>
      makeWay(session, wanted, { names: [...tables, ...parts, ...sequences], owner: here.application.user }),
    );
  }
  const passwords = { from: there.compute_superuser.password, to: here.compute_superuser.password };
  const request = {
    from: databaseOf(source, there.compute_superuser.user, name.database),
    to: databaseOf(to, here.compute_superuser.user, wanted.database),
    sealedPasswords: host.seal('operation-passwords', JSON.stringify(passwords)),
    schema: wanted.schema,
    table: wanted.table,
    tables: tables.map((table) => ({ ...table })),
    guard: `${guardPrefix(context.jobId)}node_${String(to.id)}_`,
    shards: await shardNumbers(context, { ...prepared, sourceShards: pastShards(context) }, restored),
  };
  try {
    const operation = { key, kind: 'copy-tables', request, onProgress: context.work };
    const { complaints } = Parse(CopiedTables, await runOperation(host, operation, signal));
    // E.g. a foreign key to a table that was not restored.
    if (complaints.length > 0)
      await context.note(
        `${tablesText(wanted)} may lack definitions or have changed values: the output of the step ${context.path} has the details`,
      );
    return complaints;
  } catch (error) {
    signal.throwIfAborted();
    await discard(context, copying, to);
    // Also if no table could be defined.
    if (error instanceof KlusterError && error.kind === 'program_failed')
      await onTarget((session) => removeUnguarded(session, [...tables, ...parts, ...sequences]));
    throw error;
  }
}

async function isKnown(host: OperationHost, key: string, signal: AbortSignal): Promise<boolean> {
  try {
    await host.operation(key, { signal });
    return true;
  } catch (error) {
    if (error instanceof KlusterError && error.kind === 'operation_not_found') return false;
    throw error;
  }
}

/**
 * A table returns to its former shard if that shard belongs to the target cluster. Otherwise the tables are
 * distributed.
 */
async function shardNumbers(
  { services, signal }: Context,
  { target, sourceShards }: { readonly target: number; readonly sourceShards: readonly number[] },
  restored: ClusterId,
): Promise<Record<string, string>> {
  const { database, shards } = services.catalog;
  const [there, here] = await database.read(
    async (sql) => [await shards.list(sql, restored), await shards.listFull(sql, clusterId(target))],
    signal,
  );
  const pairs = there.flatMap(({ id }, index) => {
    const same = here.find((shard) => shard.id === sourceShards[index]);
    const found = same ?? here[index % here.length];
    return found === undefined ? [] : [[String(id), String(found.id)] as const];
  });
  return Object.fromEntries(pairs);
}
