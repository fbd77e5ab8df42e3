import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as pause } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { EventCutter } from '../../../../../src/base/core/binary-log/event-cutter.ts';
import { LogReader } from '../../../../../src/base/core/binary-log/log-reader.ts';
import { GtidSet } from '../../../../../src/base/core/gtid-set.ts';
import { sharedAbort } from '../../../../../src/base/core/shared-abort.ts';
import { fetchLogs } from '../../../../../src/features/backups/vault/logs/fetch-logs.ts';
import type { LogEnd } from '../../../../../src/features/backups/vault/logs/kept-transactions.ts';
import { LogArchiver } from '../../../../../src/features/backups/vault/logs/log-archiver.ts';
import { LogStore } from '../../../../../src/features/backups/vault/logs/log-store.ts';
import { readTransactions } from '../../../../../src/features/backups/vault/logs/read-transactions.ts';
import { RelayArchiver } from '../../../../../src/features/backups/vault/logs/relay-archiver.ts';
import { planReplay, portionsOf } from '../../../../../src/features/backups/vault/logs/replay-plan.ts';
import { loggedTransaction } from '../../../../support/binary-log-writer.ts';
import { LoggingShard } from '../../../../support/shards/logging-shard.ts';
import { MemoryVault } from '../../../../support/vaults/memory-vault.ts';

const never = sharedAbort().signal;
/** After a search without a result, the archiver of relay logs pauses for a multiple of the time that it took. */
const storedWithinMs = 10_000;

/** Events during the archiving of a shard; the numbers select servers and amounts. */
const happening = fc.record({
  what: fc.constantFrom(
    'commit',
    'commit',
    'commit',
    'ship',
    'ship',
    'receive',
    'die',
    'rotate',
    'move',
    'failOver',
    'rebuild',
    'purge',
    'prune',
  ),
  which: fc.nat(2),
  amount: fc.integer({ min: 1, max: 12 }),
});
type Happening = typeof happening extends fc.Arbitrary<infer Value> ? Value : never;

class ArchivedShard {
  readonly shard = new LoggingShard();
  readonly vault = new MemoryVault();
  readonly place = { vault: this.vault, folder: 'cluster/shard_1', key: null, pieceBytes: 900 };
  readonly store = new LogStore(this.place);
  #node = 0;
  #archiver = this.#begin();
  #relay = this.#beginRelay();

  /** Whether the relay logs are stored too. */
  isSlow = true;

  /** Earlier versions did not ask which transactions a server got by a clone. */
  isOfEarlierVersion = false;

  /** Transactions in the oldest image that is kept. */
  held = GtidSet.empty;

  #begin(): LogArchiver {
    return new LogArchiver(this.place, this.shard.source(this.#node), this.held ?? GtidSet.empty, async () =>
      this.isOfEarlierVersion ? null : this.shard.purged(this.#node),
    );
  }

  #beginRelay(): RelayArchiver {
    return new RelayArchiver(this.place, this.shard.relay(this.#node));
  }

  #restart(): void {
    this.#archiver = this.#begin();
    this.#relay = this.#beginRelay();
  }

  async let({ what, which, amount }: Happening): Promise<void> {
    if (what === 'commit') this.shard.commit(amount, which);
    else if (what === 'rotate') this.shard.rotate(which);
    else if (what === 'failOver') this.shard.failOver(which, (amount - 6) * 5);
    else if (what === 'rebuild') this.shard.rebuild(which);
    else if (what === 'purge') this.shard.purge(which);
    else if (what === 'receive') this.shard.receive(which);
    else if (what === 'ship') await this.ship();
    else if (what === 'prune') {
      this.held = this.shard.executedAfter(Math.floor(this.shard.history.length / 2));
      await this.#archiver.prune(this.held, never);
      this.#relay.restart();
    } else if (what === 'die') {
      this.vault.failAfter(amount);
      await this.ship().catch((error: unknown) => {
        if (!(error instanceof Error && error.message === 'died')) throw error;
      });
      this.vault.recover();
      // In some cases only the vault was unavailable, and the archiver continues.
      if (which > 0) this.#restart();
    } else {
      this.#node = which;
      this.#restart();
    }
  }

  async ship(): Promise<GtidSet> {
    const progress = await this.#archiver.ship(never);
    if (progress !== null && this.isSlow) await this.#relay.ship(progress.executed, never);
    return progress?.missing ?? GtidSet.empty;
  }

  /** The server of the archive has received everything, but not executed it. */
  async shipReceived(): Promise<GtidSet> {
    this.shard.receive(this.#node);
    const all = this.shard.executedAfter(this.shard.history.length);
    for (const end = performance.now() + storedWithinMs; performance.now() < end;) {
      const progress = await this.#archiver.ship(never);
      if (progress === null) throw new Error('the server has no logs');
      const isStored = await this.#relay.ship(progress.executed, never);
      if (isStored && progress.executed.union(this.#relay.gtids).contains(all)) return progress.missing;
      await pause();
    }
    throw new Error('some transactions are not stored');
  }
}

async function fetched(store: LogStore, from: GtidSet, { until, before }: LogEnd) {
  const plan = planReplay(await store.history(never), { from, until });
  const found: string[] = [];
  for (const steps of portionsOf(plan.steps, 2000)) {
    const directory = await mkdtemp(join(tmpdir(), 'logs-'));
    try {
      const { files, isOver } = await fetchLogs(store, { steps, until, before, directory }, never);
      for (const file of files) {
        const reader = new LogReader(file);
        const bytes = await readFile(join(directory, file));
        for (const { source, number } of reader.push(bytes)) found.push(`${source}:${String(number)}`);
        expect(reader.end).toBe(bytes.length);
      }
      if (isOver) break;
    } finally {
      await rm(directory, { recursive: true });
    }
  }
  const seen = new Set<string>();
  const executed = found.filter(
    (gtid) => !from.contains(GtidSet.parse(gtid)) && !seen.has(gtid) && seen.add(gtid),
  );
  return { plan, executed };
}

it.each([
  ['of this version', false],
  ['of earlier versions', true],
])('logs %s lead over the clone of a server, and are not deleted', async (_, isOfEarlierVersion) => {
  const archived = new ArchivedShard();
  archived.isOfEarlierVersion = isOfEarlierVersion;
  const { shard, store } = archived;
  const happen = async (...events: readonly (readonly [Happening['what'], number])[]): Promise<void> => {
    for (const [what, which] of events) await archived.let({ what, which, amount: 6 });
  };
  await happen(['commit', 1], ['rotate', 0], ['commit', 1], ['ship', 0]);
  await happen(['failOver', 1], ['commit', 0], ['ship', 0]);
  await happen(
    ['rebuild', 2],
    ['move', 2],
    ['commit', 2],
    ['rotate', 2],
    ['commit', 2],
    ['ship', 0],
    ['prune', 0],
  );
  const start = Math.floor(shard.history.length / 2);
  for (const from of [start, shard.history.length - 8]) {
    const end = { until: Number.MAX_SAFE_INTEGER, before: undefined };
    const { plan, executed } = await fetched(store, shard.executedAfter(from), end);
    expect(plan).toMatchObject({ gap: null, abandoned: GtidSet.empty });
    expect(executed).toEqual(shard.history.slice(from).map(({ gtid }) => gtid));
  }
});

it('leads from any image to any time, whatever happens while logs are archived', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(happening, { maxLength: 40 }), fc.nat(), fc.nat(), async (all, a, b) => {
      const archived = new ArchivedShard();
      for (const one of all) await archived.let(one);
      const { shard, store } = archived;
      // The newest transaction shows which server's history has survived.
      shard.commit(1, 0);
      if (a % 2 === 0) shard.catchUp();
      const missing = await archived.shipReceived();
      const { history } = shard;
      const oldest = history.filter(({ gtid }) => archived.held.contains(GtidSet.parse(gtid))).length;
      const start = oldest + (a % (history.length - oldest + 1));
      const end = start + (b % (history.length - start + 1));
      const until = history[end - 1]?.committedAt ?? 0;
      // In some cases the other shards require an earlier end.
      const before = b % 3 === 0 ? history[start + (a % (end - start + 1))]?.gtid : undefined;
      const { plan, executed } = await fetched(store, shard.executedAfter(start), { until, before });
      const later = history
        .slice(start)
        .findIndex(({ committedAt, gtid }) => committedAt > until || gtid === before);
      const wanted = history.slice(start, later === -1 ? undefined : start + later).map(({ gtid }) => gtid);
      expect(plan.abandoned.isEmpty).toBe(true);
      expect(executed).toEqual(wanted.slice(0, executed.length));
      // By the clock of a former primary, the image may be later than this time. Then the result is not
      // exact.
      const isBefore = history.slice(0, start).every(({ committedAt }) => committedAt <= until);
      if (plan.gap !== null) expect(missing.contains(plan.gap.missing)).toBe(true);
      else if (isBefore) expect(executed).toEqual(wanted);
    }),
    {
      numRuns: 60,
      // The replay ends in the first of two groups.
      examples: [
        [
          [
            { what: 'commit', which: 0, amount: 6 },
            { what: 'rotate', which: 0, amount: 1 },
          ],
          0,
          1_891_184_367,
        ],
        // The last stored commit is lost, and the clock of the next primary is behind.
        [
          [
            { what: 'commit', which: 2, amount: 7 },
            { what: 'ship', which: 0, amount: 1 },
            { what: 'failOver', which: 2, amount: 1 },
          ],
          1_931_222_849,
          1_045_602_409,
        ],
      ],
    },
  );
});

it('gives a standby exactly the transactions that it lacks, or nothing', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(happening, { maxLength: 40 }), fc.nat(), fc.nat(), async (all, a, b) => {
      const archived = new ArchivedShard();
      for (const one of all) await archived.let(one);
      const { shard, store } = archived;
      const missing = await archived.shipReceived();
      const start = a % (shard.history.length + 1);
      const end = start + (b % (shard.history.length - start + 1));
      const known = shard.executedAfter(start);
      const wanted = shard.executedAfter(end).subtract(known);
      const [cutter, events] = [new EventCutter(), Array<Buffer>()];
      const read = async (): Promise<void> => {
        for await (const { bytes } of readTransactions(store, { known, wanted, portionBytes: 333 }, never)) {
          expect(bytes.length).toBeLessThanOrEqual(333);
          cutter.add(bytes);
          events.push(...cutter.take());
        }
      };
      const failure = await read().catch((error: unknown) => error);
      const isStored = wanted.intersect(missing.union(archived.held)).isEmpty;
      const isWhole = isStored || failure === undefined;
      const expected = isWhole ? shard.history.slice(start, end).map(loggedTransaction) : [];
      expect(failure).toEqual(
        isWhole ? undefined : expect.objectContaining({ kind: 'restore_time_unreachable' }),
      );
      expect(Buffer.concat(events).equals(Buffer.concat(expected))).toBe(true);
    }),
    { numRuns: 40 },
  );
});

/** The stored transactions that a restore without an image executes, as their numbers in the history. */
async function restored({ shard, store }: ArchivedShard, end: LogEnd): Promise<readonly number[]> {
  const { executed } = await fetched(store, GtidSet.empty, end);
  return executed.map((gtid) => shard.history.findIndex((entry) => entry.gtid === gtid));
}

it('executes nothing after the end, also when the next logs come in another portion', async () => {
  const archived = new ArchivedShard();
  await archived.let({ what: 'commit', which: 0, amount: 12 });
  await archived.let({ what: 'rotate', which: 0, amount: 1 });
  await archived.let({ what: 'commit', which: 0, amount: 12 });
  await archived.ship();
  const [until, before] = [archived.shard.history.at(-1)?.committedAt ?? 0, archived.shard.history[2]?.gtid];
  expect(await restored(archived, { until, before })).toEqual([0, 1]);
});

it('restores a log that is large enough for the archiver to free its buffers', async () => {
  const archived = new ArchivedShard();
  const { shard } = archived;
  shard.commit(90, 0);
  await archived.ship();
  const until = shard.history.at(-1)?.committedAt ?? 0;
  expect(await restored(archived, { until })).toEqual(shard.history.map((_, index) => index));
});

it('restores what a new primary commits with a clock behind the lost transactions of the former one', async () => {
  const archived = new ArchivedShard();
  const { shard } = archived;
  shard.commit(3, 1);
  // The other server lacks the last two.
  shard.commit(2, 1);
  await archived.ship();
  shard.failOver(1, -3);
  shard.commit(1, 1);
  await archived.let({ what: 'move', which: 1, amount: 1 });
  await archived.ship();
  const until = shard.history.at(-1)?.committedAt ?? 0;
  expect(await restored(archived, { until })).toEqual([0, 1, 2, 3]);
});

it('restores what a replica has received but not executed, and later deletes the copies', async () => {
  const archived = new ArchivedShard();
  const { shard, vault } = archived;
  shard.commit(2, 0);
  shard.receive(1);
  await archived.let({ what: 'move', which: 1, amount: 1 });
  shard.commit(9, 0);
  await archived.shipReceived();
  const until = shard.history.at(-1)?.committedAt ?? 0;
  const all = shard.history.map((_, index) => index);
  expect(await restored(archived, { until })).toEqual(all);

  const copies = (): readonly string[] =>
    [...vault.objects.keys()].filter((name) => /-8[\da-f]{3}-/.test(name));
  expect(copies()).not.toEqual([]);
  archived.isSlow = false;
  shard.catchUp();
  shard.commit(3, 1);
  await archived.ship();
  await archived.let({ what: 'prune', which: 0, amount: 1 });
  expect(await restored(archived, { until })).toEqual(all);
  expect(copies()).toEqual([]);
});
