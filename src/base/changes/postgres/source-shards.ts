import { KlusterError } from '../../core/errors/kluster-error.ts';
import { GtidSet } from '../../core/gtid-set.ts';
import type { HostPort } from '../../core/model.ts';
import { sleep } from '../../core/timing.ts';
import { SourceChanged } from '../../engines/faults.ts';
import { numberOf, textOf, type SqlSession } from '../../engines/sql.ts';
import type { CopyNotes } from '../copy-notes.ts';

const branchesMs = 600_000;
/** A commit may wait for acknowledgements. */
const commitMs = 20_000;
const pollMs = 200;

/**
 * The shards of the source. They are accessed through a compute node, which knows the new primary after a
 * failover.
 */
export class SourceShards {
  readonly #session: SqlSession;

  constructor(session: SqlSession) {
    this.#session = session;
  }

  async ids(): Promise<readonly number[]> {
    const rows = await this.#session.rows('SELECT id FROM kluster.shards() ORDER BY id');
    return rows.map((row) => numberOf(row, 'id'));
  }

  /** Of all shards; null for one that has none. */
  async primaries(): Promise<ReadonlyMap<number, HostPort | null>> {
    const rows = await this.#session.rows(
      `SELECT shard.id, host, port FROM kluster.shards() AS shard
         LEFT JOIN kluster.shard_nodes() ON shard_id = shard.id AND is_primary`,
    );
    return new Map(
      rows.map((row) => [
        numberOf(row, 'id'),
        row['host'] === null ? null : { hostaddr: textOf(row, 'host'), port: numberOf(row, 'port') },
      ]),
    );
  }

  async primary(shard: number): Promise<HostPort> {
    const primary = (await this.primaries()).get(shard) ?? null;
    if (primary !== null) return primary;
    throw new KlusterError('shard_not_found', `shard ${String(shard)} was deleted or has no primary`);
  }

  /** The transactions that are visible on a shard. */
  async executed(shard: number): Promise<GtidSet> {
    const [first] = await this.ask(shard, 'SELECT @@GLOBAL.gtid_executed');
    return GtidSet.parse(first?.[0] ?? '');
  }

  /** The transactions that a shard no longer has in its binary logs. */
  async purged(shard: number): Promise<GtidSet> {
    const [first] = await this.ask(shard, 'SELECT @@GLOBAL.gtid_purged');
    return GtidSet.parse(first?.[0] ?? '');
  }

  /**
   * The transactions that a snapshot of this session can contain. InnoDB shows a commit a moment before it counts as executed,
   * so those that are being committed are included.
   */
  async mayBeVisible(shard: number): Promise<GtidSet> {
    const [[owned, executed] = []] = await this.ask(
      shard,
      'SELECT @@GLOBAL.gtid_owned, @@GLOBAL.gtid_executed',
    );
    // Each number is followed by that of its thread.
    return GtidSet.parse((owned ?? '').replaceAll(/#\d+/g, '')).union(GtidSet.parse(executed ?? ''));
  }

  /**
   * Waits until all that a snapshot of this session can contain counts as executed, so that readers of the logs pass it on.
   * @throws SourceChanged
   */
  async untilSnapshotIsLogged(shard: number, signal: AbortSignal): Promise<void> {
    const visible = await this.mayBeVisible(shard);
    const deadline = performance.now() + commitMs;
    while (!(await this.executed(shard)).contains(visible)) {
      if (performance.now() > deadline) throw new SourceChanged(`shard ${String(shard)} does not commit`);
      await sleep(pollMs, signal);
    }
  }

  /** The position in the binary logs from which changes must be applied to rows that are read afterwards. */
  async beginning(
    shards: readonly number[],
    signal: AbortSignal,
  ): Promise<Pick<CopyNotes, 'begun' | 'applied'>> {
    const position: Pick<CopyNotes, 'begun' | 'applied'> = { begun: {}, applied: {} };
    for (const shard of shards) {
      position.applied[shard] = (await this.executed(shard)).toString();
      // The changes of a prepared branch are in the log before this position, but become visible after it.
      await this.untilDecided(shard, signal);
      position.begun[shard] = (await this.executed(shard)).toString();
    }
    return position;
  }

  /** Waits until all branches that are prepared now have ended. */
  async untilDecided(shard: number, signal: AbortSignal): Promise<void> {
    const waiting = new Set(await this.#prepared(shard));
    const deadline = performance.now() + branchesMs;
    while (waiting.size > 0) {
      await sleep(pollMs, signal);
      const prepared = new Set(await this.#prepared(shard));
      for (const name of waiting) if (!prepared.has(name)) waiting.delete(name);
      if (performance.now() > deadline)
        throw new KlusterError(
          'step_deadline',
          `shard ${String(shard)} has prepared transactions that do not end: ${[...waiting].join(', ')}`,
        );
    }
  }

  async #prepared(shard: number): Promise<readonly string[]> {
    // The columns are: format, two lengths, name.
    return (await this.ask(shard, 'XA RECOVER')).map((row) => row[3] ?? '');
  }

  async ask(shard: number, statement: string): Promise<readonly (readonly (string | null)[])[]> {
    const rows = await this.#session.rows(
      'SELECT to_json(found)::text AS found FROM kluster.query_on_shard($1, $2) AS found',
      [shard, statement],
    );
    return rows.map((row) => parseCells(textOf(row, 'found')));
  }
}

function parseCells(text: string): readonly (string | null)[] {
  const cells: unknown = JSON.parse(text);
  return Array.isArray(cells) ? cells.map((cell) => (typeof cell === 'string' ? cell : null)) : [];
}
