import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { GtidSet } from '../../../core/gtid-set.ts';
import type { DataCopies } from '../../../engines/engine.ts';
import { executedGtids } from '../../../engines/mysql/replication/gtid.ts';
import { quoteTable } from '../../../engines/mysql/session/quote.ts';
import { digestOf } from '../../../engines/mysql/table-digest.ts';
import { readTableSizes } from '../../../engines/mysql/user-tables.ts';
import type { SqlSession } from '../../../engines/sql.ts';

/** Size of all tables that are compared. Reading more would disturb the server. */
const comparedBytes = 1024 * 1024 * 1024;

interface Restored {
  readonly session: SqlSession;
  /** All transactions that were restored. */
  readonly executed: GtidSet;
}

/**
 * Compares the rows of restored tables with those of the running server. This is only possible while both have
 * the same transactions, so nothing is compared when the server has written since the restored time.
 * @returns the number of compared tables
 * @throws KlusterError backup_damaged naming the tables that differ
 */
export async function compareWithServer(
  copies: DataCopies,
  { session: restored, executed }: Restored,
  signal: AbortSignal,
): Promise<number> {
  return copies.ask(async (server) => {
    const isSame = async (): Promise<boolean> => {
      const now = GtidSet.parse(await executedGtids(server));
      return now.contains(executed) && executed.contains(now);
    };
    if (!(await isSame())) return 0;
    const differences: string[] = [];
    let [compared, left] = [0, comparedBytes];
    for (const { bytes, ...table } of await readTableSizes(restored)) {
      signal.throwIfAborted();
      left -= bytes;
      if (left < 0) break;
      const [there, here] = [await digestOf(server, table), await digestOf(restored, table)];
      if (there !== here)
        differences.push(`${quoteTable(table)} has ${here} after the restore, and ${there} on the server`);
      compared += 1;
    }
    // Another transaction may have caused the differences.
    if (!(await isSame())) return 0;
    if (differences.length === 0) return compared;
    throw new KlusterError('backup_damaged', `restored rows are different: ${differences.join('; ')}`);
  }, signal);
}
