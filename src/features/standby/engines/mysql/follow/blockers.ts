import { linkedSignal } from '../../../../../base/core/abort.ts';
import { sleep } from '../../../../../base/core/timing.ts';
import {
  applierBlockers,
  disconnectHolders,
} from '../../../../../base/engines/mysql/replication/lock-holders.ts';
import { withMysql } from '../../../../../base/engines/mysql/session/connection.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import type { SqlAddress } from '../../../../../base/engines/sql.ts';

export interface BlockedServer {
  readonly address: SqlAddress;
  readonly signal: AbortSignal;
  /** In ms; clients that block the follower for longer are disconnected. */
  readonly patienceMs: () => number;
}

const lookMs = 200;

/**
 * Waits for a statement, and disconnects the clients that block it for too long.
 * @param connection the id of its session
 */
export async function withoutBlockers<T>(
  server: BlockedServer,
  connection: number,
  work: Promise<T>,
): Promise<T> {
  const waiting = linkedSignal(server.signal);
  try {
    return await Promise.race([work, free({ ...server, signal: waiting.signal }, connection)]);
  } finally {
    waiting.abort(new Error('the statement has ended'));
    waiting.release();
  }
}

async function free({ address, signal, patienceMs }: BlockedServer, connection: number): Promise<never> {
  const begun = performance.now();
  do await sleep(lookMs, signal);
  while (performance.now() - begun < patienceMs());
  /** Since when each client is in the way. A long statement needs locks again at its end, and meets new readers then. */
  let known: ReadonlyMap<number, number> | null = null;
  for (;;) {
    try {
      await withMysql(address, signal, async (session) => {
        for (;;) {
          const found = (await applierBlockers(session, connection)).filter(
            ({ user }) => user !== address.user,
          );
          const [now, before] = [performance.now(), known];
          const since = (id: number): number => (before === null ? begun : (before.get(id) ?? now));
          known = new Map(found.map((holder) => [holder.connection, since(holder.connection)]));
          await disconnectHolders(
            session,
            found.filter((holder) => now - since(holder.connection) >= patienceMs()),
          );
          await sleep(lookMs, signal);
        }
      });
    } catch (error) {
      // The statement may have run for hours. If the server is gone, it fails by itself.
      if (!(error instanceof EngineSqlError)) throw error;
    }
    await sleep(lookMs, signal);
  }
}
