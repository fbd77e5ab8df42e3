import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { hidden } from '../../../../base/core/user-values.ts';
import { withAll, type Opener } from '../../../../base/core/worker-pool.ts';
import { SourceChanged } from '../../../../base/engines/faults.ts';
import type { SqlAddress, SqlSession } from '../../../../base/engines/sql.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import type { CopyNotes } from '../../../../base/changes/copy-notes.ts';
import { firstDifferences } from '../../../../base/changes/pipeline/compare.ts';
import { copyRows, type Size } from '../../../../base/changes/pipeline/copy.ts';
import { Follower } from '../../../../base/changes/pipeline/follow.ts';
import { ShardChanges, type ShardWriter } from '../../../../base/changes/shard-changes.ts';
import { SourceShards } from '../../../../base/changes/postgres/source-shards.ts';
import { KeySender } from './key-sender.ts';
import { rangesOfPart, readParts, type Range, type RewrittenPart } from './rewritten-part.ts';
import type { WaitingStatement } from './waiting-statement.ts';

interface Rewriting {
  /** With the compute node of the statement. */
  readonly session: SqlSession;
  readonly statement: WaitingStatement;
  readonly logAccount: Pick<SqlAddress, 'user' | 'password'>;
  /** Null: nothing was copied yet. */
  readonly notes: CopyNotes | null;
  readonly keep: (notes: CopyNotes) => Promise<void>;
  readonly signal: AbortSignal;
}

/** By shard. They stay open, because the last rounds must not wait for a connection. */
type Readers = readonly (readonly [string, ShardChanges<RewrittenPart>])[];

/** In ms, between the rounds during the copy, which keep the number of noted keys small. */
const followMs = 1000;
/** In ms; after such a round, the next one is short enough to run under the lock. */
const shortRoundMs = 30;
const mostRounds = 10;
/** In ms; the writers that have waited behind a request for the lock go on meanwhile. */
const busyMs = 250;
/** Of one range. After this number, the conflict is not caused by rows of different moments. */
const mostConflicts = 10;
const confirmations = 3;
const shownKeys = 3;

/**
 * Runs the pipeline for a statement that rewrites tables. The statement is the source and the target of the rows.
 * @throws StatementEnded, KlusterError copied_rows_differ, binary_log_unreadable
 */
export async function rewriteTables(options: Rewriting): Promise<void> {
  const { session, statement, logAccount, signal } = options;
  const parts = await readParts(session, statement);
  const shards = new SourceShards(session);
  const notes = options.notes ?? {
    ...(await shards.beginning([...new Set(parts.map(({ shard }) => shard))], signal)),
    definitions: '',
    parts: parts.map(({ database, table }) => ({ name: `${database}.${table}`, copied: null })),
    rows: 0,
  };
  await options.keep(notes);
  const openers = Object.entries(notes.applied).map(
    ([id, gtids]): Opener<Readers[number]> =>
      async (work) => {
        const wanted = {
          position: GtidSet.parse(gtids),
          begun: GtidSet.parse(notes.begun[id] ?? ''),
          tables: parts.filter(({ shard }) => shard === Number(id)),
        };
        const address = { ...(await shards.primary(Number(id))), ...logAccount };
        return ShardChanges.with(address, wanted, signal, (changes) => work([id, changes]));
      },
  );
  try {
    await withAll(openers, (readers) => new TableRewrite({ ...options, notes }, { parts, readers }).run());
  } catch (error) {
    // The statement then fails with PostgreSQL's error.
    if (error instanceof KlusterError && error.kind === 'copied_rows_refused')
      await statement.order(['give up']);
    throw error;
  }
}

class TableRewrite {
  readonly #options: Rewriting & { readonly notes: CopyNotes };
  readonly #statement: WaitingStatement;
  readonly #parts: readonly RewrittenPart[];
  readonly #readers: Readers;
  readonly #follower: Follower<ChangedRows<RewrittenPart>, unknown>;

  constructor(
    options: Rewriting & { readonly notes: CopyNotes },
    { parts, readers }: { readonly parts: readonly RewrittenPart[]; readonly readers: Readers },
  ) {
    this.#options = options;
    this.#statement = options.statement;
    this.#parts = parts;
    this.#readers = readers;
    const source = { read: (writer: ShardWriter<RewrittenPart>) => this.#read(writer) };
    this.#follower = new Follower(source, new KeySender(options.statement), options.signal);
  }

  async run(): Promise<void> {
    await this.#statement.order(['begin']);
    for (const part of this.#parts) await this.#copy(part);
    await this.#follow();
    for (const part of this.#parts) await this.#compare(part);
    await this.#switch();
  }

  async #read(writer: ShardWriter<RewrittenPart>): Promise<'some'> {
    await this.#requirePrimaries();
    for (const [, reader] of this.#readers) await reader.read(writer);
    return 'some';
  }

  /** A former primary may lack the last changes. */
  async #requirePrimaries(): Promise<void> {
    const shards = new SourceShards(this.#options.session);
    for (const [id, reader] of this.#readers) {
      if (!reader.isAt(await shards.primary(Number(id))))
        throw new SourceChanged(`shard ${id} has another primary`);
    }
  }

  /** A round whose position is stored. */
  async #follow(): Promise<void> {
    const { notes, keep } = this.#options;
    await this.#follower.round();
    for (const [id, reader] of this.#readers) notes.applied[id] = reader.position.toString();
    await keep(notes);
  }

  async #copy(part: RewrittenPart): Promise<void> {
    const noted = this.#options.notes.parts[part.number];
    if (noted === undefined || noted.copied === 'all') return;
    let followAt = performance.now() + followMs;
    await copyRows({
      source: rangesOfPart(this.#statement, part),
      targets: [{ write: (range: Range) => this.#write(range) }],
      signal: this.#options.signal,
      after: noted.copied,
      reached: async (key) => {
        noted.copied = key === null ? 'all' : [...key];
        if (performance.now() < followAt) return;
        await this.#follow();
        followAt = performance.now() + followMs;
      },
    });
  }

  /** A row that is in the way may have changed since it was copied. */
  async *#write(range: Range): AsyncGenerator<Size> {
    for (let conflicts = 1; ; conflicts += 1) {
      const { state, words } = await this.#statement.order(['copy', ...range]);
      if (state === 'ok') {
        yield { rows: Number(words[0]), bytes: Number(words[1]) };
        return;
      }
      if (conflicts === mostConflicts)
        throw new KlusterError('copied_rows_refused', 'a unique key refuses rows');
      await this.#follower.round();
    }
  }

  async #compare(part: RewrittenPart): Promise<void> {
    const different = await firstDifferences({
      source: rangesOfPart(this.#statement, part),
      differing: async (range) => (await this.#statement.order(['compare', ...range])).words,
      confirm: async () => {
        let left: readonly string[] = [];
        for (let round = 0; round === 0 || (round < confirmations && left.length > 0); round += 1) {
          await this.#follow();
          left = (await this.#statement.order(['confirm', part.number])).words;
        }
        return left;
      },
    });
    if (different.length === 0) return;
    const keys = different.slice(0, shownKeys).join(', ');
    throw new KlusterError(
      'copied_rows_differ',
      `rows of ${part.database}.${part.table} are different in the copy, such as the keys ${hidden}`,
      { userValues: [keys] },
    );
  }

  /** The statement tries to lock its tables, and answers `locked`, then `closed` when nobody can write any more. */
  async #switch(): Promise<void> {
    for (let state = 'busy'; state !== 'closed'; await this.#follower.round()) {
      if (state === 'busy') await this.#catchUp();
      ({ state } = await this.#statement.order(['ready']));
      if (state === 'busy') await sleep(busyMs, this.#options.signal);
    }
    await this.#statement.order(['last']);
  }

  async #catchUp(): Promise<void> {
    await this.#follow();
    for (let rounds = 0; rounds < mostRounds; rounds += 1) {
      if ((await this.#follower.round()).ms < shortRoundMs) return;
    }
  }
}
