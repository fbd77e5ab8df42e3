import { sleep } from '../../../base/core/timing.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { numberOf } from '../../../base/engines/sql.ts';
import { startPeriodic, type Periodic } from '../../../base/system/periodic.ts';
import type { MetadataDatabase } from './database.ts';

/**
 * In seconds; a holder without activity for this time loses the lock, because it hangs or its machine is
 * lost.
 */
const silenceSeconds = 20;
const sayMs = 5000;
/** In seconds, per statement that waits for the lock. */
const waitSeconds = 20;
const againMs = 1000;

/**
 * Shows the managers whether there is a leader: a lock on the metadata server that is held as long as its
 * session. It only decides when a manager takes over. The permission to write depends on the epoch alone.
 */
export class LeaderLock {
  readonly #holding: Periodic;
  /** Resolves when this manager holds the lock; never if `leave` is called before. */
  readonly taken: Promise<void>;

  /** Starts to wait for the lock, and takes it again whenever its session ends. */
  constructor(database: MetadataDatabase) {
    let onTaken = (): void => undefined;
    this.taken = new Promise((resolve) => {
      onTaken = resolve;
    });
    const hold = (signal: AbortSignal): Promise<void> =>
      database.administer((session) => holdIn(session, `${database.name} leader`, onTaken, signal), signal);
    // Without the metadata server no manager can lead. The lock is requested again when the server is back.
    this.#holding = startPeriodic({ intervalMs: againMs, firstMs: 0, work: hold, failed: () => undefined });
  }

  leave(): Promise<void> {
    return this.#holding.stop();
  }
}

/** Holds the lock until the session or the signal ends. */
async function holdIn(
  session: SqlSession,
  name: string,
  onTaken: () => void,
  signal: AbortSignal,
): Promise<void> {
  await session.query(`SET SESSION wait_timeout = ${String(silenceSeconds)}`);
  for (let has = false; !has;) {
    const [row] = await session.rows('SELECT GET_LOCK(?, ?) AS has', [name, waitSeconds]);
    has = row !== undefined && numberOf(row, 'has') === 1;
  }
  onTaken();
  for (;;) {
    await sleep(sayMs, signal);
    await session.query('DO 0');
  }
}
