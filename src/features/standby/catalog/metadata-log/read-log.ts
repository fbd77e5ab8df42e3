import type { MetadataDatabase } from '../../../../control/catalog/database/database.ts';
import { definitionLogTable } from '../../../../control/catalog/logs/cluster-logs.ts';
import {
  loggedEntries,
  readEntries,
  type NumberedDefinition,
} from '../../../../control/catalog/logs/definitions.ts';
import type { LoggedDefinition } from '../../../../base/core/definition-rows.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { whenAborted } from '../../../../base/core/timing.ts';
import { purgedGtids, waitForGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type {
  MetadataBatch,
  MetadataChange,
  MetadataPosition,
  MetadataTransaction,
} from '../../core/metadata-log.ts';
import { MetadataLogReader } from './log-reader.ts';
import {
  entriesBeforeLog,
  entryOf,
  presentPosition,
  presentState,
  serverTime,
  type LoggedCluster,
} from './present-state.ts';

/** A new primary of a group may still be applying transactions of the former one. */
const backlogSeconds = 20;
/** A page of the copy ends after so many entries or characters. */
const pageEntries = 1000;
const pageLength = 4 * 1024 * 1024;

const readers = new WeakMap<MetadataDatabase, Map<ClusterId, MetadataLogReader>>();

export interface LogRequest {
  readonly database: MetadataDatabase;
  readonly id: ClusterId;
  /** Not called while the standby follows. */
  readonly cluster: () => Promise<LoggedCluster>;
  readonly signal: AbortSignal;
}

/**
 * The next batch of a cluster's metadata log. If the binary log does not reach back to the position, it begins a copy.
 * @throws KlusterError pair_wrong_state
 */
export async function readLog(request: LogRequest, from: MetadataPosition): Promise<MetadataBatch> {
  const { database, id, signal } = request;
  const kept = readers.get(database)?.get(id);
  if (kept?.isAt(database.address, from) === true) return nextOf(kept, signal);
  const cluster = await request.cluster();
  return database.administer(async (session) => {
    if (from.gtids !== null && (await canContinue(session, from.gtids)))
      return nextOf(openReader(request, cluster, from), signal);
    if (from.gtids !== null || from.entry === null) return beginCopy(session, cluster, from.token);
    const page = await copyPage(session, cluster, from);
    return page ?? endCopy(session, { request, cluster }, from);
  }, signal);
}

async function canContinue(session: SqlSession, gtids: string): Promise<boolean> {
  if (!(await waitForGtids(session, gtids, backlogSeconds))) return false;
  return GtidSet.parse(gtids).contains(GtidSet.parse(await purgedGtids(session)));
}

function openReader(
  { database }: LogRequest,
  cluster: LoggedCluster,
  from: MetadataPosition,
): MetadataLogReader {
  const known = readers.get(database) ?? new Map<ClusterId, MetadataLogReader>();
  const reader = new MetadataLogReader(database.address, cluster, from);
  // The former one ends by itself. It may be answering a follower that was given up.
  readers.set(database, known.set(cluster.id, reader));
  return reader;
}

async function nextOf(reader: MetadataLogReader, signal: AbortSignal): Promise<MetadataBatch> {
  const batch = reader.next();
  const stopListening = whenAborted(signal, () => reader.close());
  try {
    return await batch;
  } finally {
    stopListening();
  }
}

const copied = (entry: LoggedDefinition): MetadataChange => ({ kind: 'entry', entry, isCopied: true });

const partOfCopy = (
  committedAt: number,
  changes: MetadataChange[],
  position: MetadataPosition,
): MetadataTransaction => ({ committedAt, commits: [], endsRound: false, changes, position });

/** The time of the first transaction makes the standby inconsistent before it applies further rows. */
async function beginCopy(
  session: SqlSession,
  cluster: LoggedCluster,
  token: string | null,
): Promise<MetadataBatch> {
  const entry = token === null ? 0 : await entryOf(session, cluster, token);
  if (entry === null)
    throw new KlusterError(
      'pair_wrong_state',
      `the standby has DDL that the log of ${cluster.name} does not have, so it cannot follow: delete the pair, and create it again with an empty cluster`,
    );
  const { shards, inUse } = await presentPosition(session, cluster);
  const position = { gtids: null, entry, token, shards, inUse };
  const before = token === null ? await entriesBeforeLog(session, cluster) : [];
  const transactions = [partOfCopy(0, before.map(copied), position)];
  return { transactions, position, hasMore: true, completeUntil: 0 };
}

/** Null if the log has no more than a page. It ends with a transaction, so that a token tells what the standby has. */
async function nextPage(
  session: SqlSession,
  cluster: LoggedCluster,
  from: MetadataPosition,
): Promise<readonly NumberedDefinition[] | null> {
  const page: NumberedDefinition[] = [];
  let length = 0;
  for await (const next of loggedEntries(session, definitionLogTable(cluster.name), {
    after: from.entry ?? 0,
  })) {
    const isFull = page.length >= pageEntries || length >= pageLength;
    if (isFull && next.entry.txn_id !== page.at(-1)?.entry.txn_id) return page;
    page.push(next);
    length += next.entry.sql_src.length;
  }
  return null;
}

const tokenAfter = (entries: readonly NumberedDefinition[], { token }: MetadataPosition): string | null =>
  entries.findLast(({ entry }) => entry.txn_id !== '0')?.entry.txn_id ?? token;

/** A page has the present time, because materialized views need their rows on the shards. */
async function copyPage(
  session: SqlSession,
  cluster: LoggedCluster,
  from: MetadataPosition,
): Promise<MetadataBatch | null> {
  const page = await nextPage(session, cluster, from);
  if (page === null) return null;
  const { shards, inUse } = await presentPosition(session, cluster);
  const position = { gtids: null, entry: page.at(-1)?.id ?? 0, token: tokenAfter(page, from), shards, inUse };
  const changes = page.map(({ entry }) => copied(entry));
  const transactions = [partOfCopy(await serverTime(session), changes, position)];
  return { transactions, position, hasMore: true, completeUntil: 0 };
}

/**
 * The tables are read after their position, and change meanwhile. So the transaction also has all changes up to a later position.
 * They can be applied twice.
 */
async function endCopy(
  session: SqlSession,
  { request, cluster }: { readonly request: LogRequest; readonly cluster: LoggedCluster },
  from: MetadataPosition,
): Promise<MetadataBatch> {
  const present = await presentPosition(session, cluster);
  const rest = await readEntries(session, definitionLogTable(cluster.name), {
    after: from.entry ?? 0,
    upTo: present.entry,
  });
  let changes = rest.map(({ entry }) => copied(entry)).concat(await presentState(session, cluster.id));
  const reader = openReader(request, cluster, { ...present, token: tokenAfter(rest, from) });
  const commits: string[] = [];
  for (;;) {
    const { transactions, ...batch } = await nextOf(reader, request.signal);
    changes = changes.concat(transactions.flatMap((one) => one.changes));
    commits.push(...transactions.flatMap((one) => one.commits));
    if (batch.hasMore) continue;
    const whole = { ...partOfCopy(batch.completeUntil, changes, batch.position), commits, endsRound: true };
    return { ...batch, transactions: [whole] };
  }
}
