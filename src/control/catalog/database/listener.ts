import { sleep } from '../../../base/core/timing.ts';
import { numberOf, textOf } from '../../../base/engines/sql.ts';
import { type Periodic, startPeriodic } from '../../../base/system/periodic.ts';
import type { MetadataDatabase } from './database.ts';
import { MetadataError } from './metadata-error.ts';
import type { Sql } from './sql.ts';

/** In seconds. The poll finds another leader, and requests whose call was lost or that come from earlier versions. */
const pollSeconds = 2;
/** In ms; the least time between two polls, however often compute nodes call. */
const calmMs = 50;
const againMs = 500;
/** ER_QUERY_INTERRUPTED */
const interrupted = 1317;

/** As in the procedure `kluster_wake_manager`. */
const lock = "CONCAT('kluster_wake/', LEFT(SHA2(DATABASE(), 256), 40))";

/** `digest` changes when compute nodes have written something that the leader must act on. */
const poll = `
  SELECT epoch, IF(IS_USED_LOCK(${lock}) IS NULL, GET_LOCK(${lock}, 0), 0) AS taken, CONCAT_WS(' ',
    (SELECT BIT_XOR(token) FROM kluster_all_move_requests WHERE state = 'asked'),
    (SELECT BIT_XOR(token) FROM kluster_all_table_changes WHERE state = 'running' AND job_id IS NULL),
    (SELECT SUM(generation) FROM kluster_topology),
    (SELECT SUM(CRC32(CONCAT_WS(' ', comp_id, extension_version, stopped_at, local_changes)))
       FROM kluster_all_ddl_progress)) AS digest
  FROM kluster_leadership`;

/**
 * Rings `database.layoutChanges` for the changes that the leader has not made itself. Its connection sleeps between two polls, and
 * compute nodes interrupt the sleep.
 * @param failed gets `stale_epoch` when another manager leads
 */
export function listenForChanges(database: MetadataDatabase, failed: (error: unknown) => void): Periodic {
  let known: string | undefined;
  const look = async (sql: Sql, signal: AbortSignal): Promise<void> => {
    const [row = {}] = await sql.rows(poll, [], (found) => found);
    if (numberOf(row, 'epoch') !== database.epoch) await database.write(() => Promise.resolve(), signal);
    if (textOf(row, 'digest') !== known) database.layoutChanges.ring();
    known = textOf(row, 'digest');
    await sql.rows('SELECT SLEEP(?)', [pollSeconds], () => null);
  };
  const listen = async (sql: Sql, signal: AbortSignal): Promise<void> => {
    // A commit whose answer was lost with the former connection may have become visible only now.
    known = undefined;
    for (;;) {
      const began = performance.now();
      await database.keepReserve(signal);
      await look(sql, signal).catch((error: unknown) => {
        if (!(error instanceof MetadataError) || error.errno !== interrupted) throw error;
      });
      await sleep(Math.max(0, began + calmMs - performance.now()), signal);
    }
  };
  const work = (signal: AbortSignal): Promise<void> =>
    database.forRepairs().peek((sql) => listen(sql, signal), signal);
  return startPeriodic({ intervalMs: againMs, firstMs: 0, work, failed });
}
