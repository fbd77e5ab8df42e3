import Type from 'typebox';
import { runOperation } from '../../../../base/client/agent-operation.ts';
import { parseTables, type NamedTables } from '../../../../base/core/parameters/table-name.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import { tableCopiesFolder } from '../../../../base/core/backups/folders.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../../base/core/ids.ts';
import { colonAddress, type ComputeNode } from '../../../../base/core/model.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { RetryPolicy, Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { missingCopies } from '../backup-storage/copies-there.ts';
import { NotSeen, sharingAdvice, untilSeen } from '../backup-storage/same-storage.ts';
import { requirePlace, sealedPlace } from '../backup/place.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import {
  databaseOf,
  onCompute,
  servingComputeNode,
} from '../../../../control/missions/clusters/compute-session.ts';
import type { LogicalBackupPrepared, StoredEntry } from './backup-prepared.ts';
import { tablesOf, type FoundTable } from '../../engines/named-tables.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import { tableCopyId } from '../../core/table-copy-names.ts';

const noSuchDatabase = '3D000';

/** For failovers and restarts. */
const retry: RetryPolicy = { attempts: 4, firstDelayMs: 2000, maximumDelayMs: 30_000, isPassing: () => true };

export const storedTables = Type.Object({
  host: Type.String(),
  /** Why there is no copy; null if there is one. */
  error: Type.Union([Type.String(), Type.Null()]),
});

/** Stores a copy of a table, a schema or a database. If this fails, the other ones are still stored. */
export function storeTablesStep(
  key: string,
  prepared: LogicalBackupPrepared,
  entry: StoredEntry,
): Step<Services> {
  return {
    kind: 'step',
    key,
    title: `store ${entry.tables}`,
    weight: 4,
    deadlineMs: stalledMs,
    retry,
    async run(context) {
      const comp = await servingComputeNode(context, clusterId(prepared.clusterId));
      const host = colonAddress(comp);
      try {
        await store(context, { prepared, entry, comp });
        return { host, error: null };
      } catch (error) {
        context.signal.throwIfAborted();
        const isFinal =
          error instanceof NotSeen || (error instanceof KlusterError && error.kind === 'tables_not_found');
        if (!isFinal && context.attempt < retry.attempts) throw error;
        return { host, error: errorText(error) };
      }
    },
    async undo(context) {
      const { services, signal } = context;
      const { catalog, agents } = services;
      const comps = await catalog.readComputeNodes({ clusterId: clusterId(prepared.clusterId) }, signal);
      for (const comp of comps) await agents.of(comp).removeOperation(keyOf(context), { signal });
    },
  };
}

const keyOf = ({ jobId, path }: Context): string => `copy-${String(jobId)}-${path.replaceAll('/', '.')}`;

interface Storing {
  readonly prepared: LogicalBackupPrepared;
  readonly entry: StoredEntry;
  readonly comp: ComputeNode;
}

async function store(context: Context, { prepared, entry, comp }: Storing): Promise<void> {
  const { services, signal, jobId } = context;
  const named = parseTables(entry.tables, entry.scope);
  const tables = named === undefined ? [] : await tablesThere(context, comp, named);
  if (named === undefined || tables.length === 0)
    throw new KlusterError('tables_not_found', `there is no table ${entry.tables}`);
  const { clusterName, isEncrypted, storage } = prepared;
  const id = clusterId(prepared.clusterId);
  const accounts = await readClusterAccounts(services, id, signal);
  const passwords = { compute: accounts.compute_superuser.password, storage: accounts.management.password };
  const host = services.agents.of(comp);
  const placeOf = (encrypted: boolean): Promise<JsonObject> => {
    const copies = { clusterName, tables: entry.tables, isEncrypted: encrypted };
    const folder = tableCopiesFolder(services.installationSecret, copies);
    return sealedPlace(context, host, { storage, folder, keyOf: encrypted ? id : null });
  };
  const { database, backupKeys, backupRetentions } = services.catalog;
  const hasKey = (await database.read((sql) => backupKeys.find(sql, id), signal)) !== undefined;
  const retention = await database.read((sql) => backupRetentions.of(sql, id), signal);
  const request = {
    place: await placeOf(isEncrypted),
    ...(hasKey && { formerPlace: await placeOf(!isEncrypted) }),
    copy: tableCopyId(jobId),
    name: entry.tables,
    from: databaseOf(comp, accounts.compute_superuser.user, named.database),
    sealedPasswords: host.seal('operation-passwords', JSON.stringify(passwords)),
    schema: named.schema,
    table: named.table,
    // Agents of earlier versions do not list them again.
    tables: tables.map((table) => ({ ...table })),
    shards: await primaries(context, id),
    storageUser: accounts.management.user,
    retention: { ...retention },
  };
  const operation = { key: keyOf(context), kind: 'store-tables', request, onProgress: context.work };
  await runOperation(host, operation, signal);
  const { address } = await requirePlace(services, storage, signal);
  const copy = { clusterName, tables: entry.tables, job: jobId, state: 'done' } as const;
  await untilSeen(signal, async () => {
    if ((await missingCopies(services, address, [copy], signal)).length === 0) return;
    throw new NotSeen(
      'backups_not_found',
      `the manager on ${services.metadata.hostaddr} does not find the copy that ${comp.hostaddr} has stored in the backup storage ${storage}. ${sharingAdvice}`,
    );
  });
}

async function tablesThere(
  context: Context,
  comp: ComputeNode,
  named: NamedTables,
): Promise<readonly FoundTable[]> {
  try {
    return await onCompute(context, comp, named.database, (session) => tablesOf(session, named));
  } catch (error) {
    if (error instanceof EngineSqlError && error.sqlState === noSuchDatabase) return [];
    throw error;
  }
}

async function primaries(
  { services, signal }: Context,
  cluster: ClusterId,
): Promise<{ id: number; hostaddr: string; port: number }[]> {
  const nodes = await services.catalog.readStorageNodes({ clusterId: cluster }, signal);
  return nodes.flatMap(({ memberState, shardId, hostaddr, port }) =>
    memberState === 'source' ? [{ id: shardId, hostaddr, port }] : [],
  );
}
