import type { Catalog } from '../../catalog/catalog.ts';
import type { CommitDecision } from '../../catalog/logs/commit-log.ts';
import { parseBranchName, type GlobalTransaction } from '../../../base/core/global-transaction.ts';
import type { Cluster } from '../../../base/core/model.ts';
import { eachShardsBranches } from './branches.ts';

/** Rows per transaction. */
const pageSize = 500;
const secondsPerDay = 86_400;

const keyOf = ({ compId, number }: GlobalTransaction): string => `${String(compId)} ${String(number)}`;

/**
 * Deletes commit decisions of a cluster that are older than `days` and have no prepared branch left on any
 * shard; at most `pages` times 500.
 * @returns the number of deleted decisions
 * @throws KlusterError engine_sql while a shard cannot be asked
 */
export async function forgetDecisions(
  catalog: Catalog,
  { id, name }: Pick<Cluster, 'id' | 'name'>,
  { days, pages }: { readonly days: number; readonly pages: number },
  signal: AbortSignal,
): Promise<number> {
  const { commitLog, database } = catalog;
  const isOld = ({ ageSeconds }: CommitDecision): boolean => ageSeconds > days * secondsPerDay;
  let prepared: ReadonlySet<string> | null = null;
  let after = 0n;
  let forgotten = 0;
  for (let page = 0; page < pages; page += 1) {
    const found = await database.read(
      (sql) => commitLog.commitsAfter(sql, name, { after, limit: pageSize }),
      signal,
    );
    const old = found.filter(isOld);
    const last = old.at(-1);
    if (last === undefined) break;
    prepared ??= await preparedTransactions(catalog, id, signal);
    const ended = old.filter(({ transaction }) => prepared?.has(keyOf(transaction)) === false);
    await database.write((sql) => commitLog.forget(sql, name, ended), signal);
    forgotten += ended.length;
    after = last.id;
    if (old.length < found.length) break;
  }
  return forgotten;
}

/** Must run after the decisions were read: branches that are prepared later belong to newer decisions. */
async function preparedTransactions(
  catalog: Catalog,
  cluster: Cluster['id'],
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const names = await eachShardsBranches(catalog, cluster, (found) => Promise.resolve(found.names), signal);
  return new Set(
    names.flat().flatMap((name) => {
      const transaction = parseBranchName(name);
      return transaction === undefined ? [] : [keyOf(transaction)];
    }),
  );
}
