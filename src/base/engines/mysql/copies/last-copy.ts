import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { bootId } from '../../../system/process-identity.ts';
import { readPlainFile, removeFiles } from '../../../system/plain-file.ts';
import { replaceFile } from '../../../system/replace-file.ts';
import type { SqlSession } from '../../sql.ts';
import { unchangedBlockBytes, type UnchangedBlocks } from '../../unchanged-blocks.ts';
import type { MysqlLayout } from '../layout.ts';
import { serverVersion } from '../server-version.ts';
import { endTracking, idleAt, readWrittenPages, startTracking, type Lsn } from './page-tracking.ts';
import { byPath, largeTables, pageBytes, QuietTable, quietTables, stillQuiet } from './quiet-tables.ts';

/** In ms. Then a copy is read completely again, so that a missed change cannot stay in all later backups. */
const trustedMs = 7 * 24 * 3_600_000;

const Remembered = Type.Object({
  /** Null until the test of a copy has ended. */
  copyId: Type.Union([Type.String(), Type.Null()]),
  /** See `bootId`. After a crash of the machine, a file can have new content and old times. */
  boot: Type.String(),
  /** The version of MySQL. Another one may write its files differently, so it begins with a complete copy. */
  server: Type.Optional(Type.String()),
  /** In ms since 1970; time of the last copy that had no unchanged blocks. */
  trustedSince: Type.Number(),
  /** The start of the page tracking after the copy, as a decimal number. */
  trackedFrom: Type.Union([Type.String(), Type.Null()]),
  /** The copy has exactly these files of the server. */
  tables: Type.Array(QuietTable),
});
type Remembered = Static<typeof Remembered>;

type OnServer = <T>(work: (session: SqlSession) => Promise<T>) => Promise<T>;

/** For each path, one byte per block; 1 if the block is unchanged. */
type Blocks = Map<string, Uint8Array>;

interface ComparedCopy {
  readonly unchanged: UnchangedBlocks | undefined;
  /** Runs the test of the copy in `directory`, and then makes it the last copy. */
  test<Tested extends { readonly id: string }>(
    directory: string,
    run: () => Promise<Tested>,
  ): Promise<Tested>;
}

/**
 * Remembers the last copy of a server's data, to tell which blocks of the next copy are the same. This is only known for
 * tables that nothing writes to during both copies and their tests. A file with the same times has not changed at all.
 * For the other files, the server's page tracking names the changed pages.
 */
export class LastCopy {
  readonly #data: string;
  readonly #file: string;
  readonly #mayTrack: boolean;

  /** @param mayTrack false if the server can begin a clone without a call of `endTracking` */
  constructor(layout: MysqlLayout, mayTrack: boolean) {
    this.#data = layout.data;
    this.#file = join(layout.directories[0], 'last-copy.json');
    this.#mayTrack = mayTrack;
  }

  /** Runs `clone`, and compares the new copy with the last one. */
  async compare(onServer: OnServer, clone: () => Promise<void>): Promise<ComparedCopy> {
    const found = await this.#read();
    const boot = await bootId();
    const server = await onServer(serverVersion);
    const isComparable = found?.boot === boot && (found.server ?? server) === server;
    const last = isComparable && found.copyId !== null && !isExpired(found) ? found : null;
    // From here on, a failure leaves no last copy: the tracking has a gap.
    await this.#write({ copyId: null, boot, trustedSince: Date.now(), trackedFrom: null, tables: [] });
    const before = await quietTables(this.#data, await onServer(largeTables));
    const idle = await onServer(idleAt);
    const blocks = await onServer((session) =>
      this.#unchangedBlocks(session, last, { tables: before, idle }),
    );
    await clone();
    // A busy server will probably be busy at its next copy too, and then its list is of no use.
    const isWorthTracking = this.#mayTrack && idle !== null && before.length > 0;
    const trackedFrom = isWorthTracking ? ((await onServer(startTracking))?.toString() ?? null) : null;
    // After the start of the tracking, so that no write falls between the two.
    const quiet = byPath(await stillQuiet(this.#data, before));
    const files = [...blocks]
      .filter(([path]) => quiet.has(path))
      .map(([path, unchanged]) => ({ path, blocks: Buffer.from(unchanged).toString('base64') }));
    const base = files.length === 0 ? null : last;
    return {
      unchanged: typeof base?.copyId === 'string' ? { since: base.copyId, files } : undefined,
      test: async (directory, run) => {
        const copied = await quietTables(directory, [...quiet.values()]);
        const tested = await run();
        const unwritten = byPath(await stillQuiet(directory, copied));
        const tables = [...quiet.values()].filter(({ path, bytes }) => unwritten.get(path)?.bytes === bytes);
        const trustedSince = base?.trustedSince ?? Date.now();
        await this.#write({ copyId: tested.id, boot, server, trustedSince, trackedFrom, tables });
        return tested;
      },
    };
  }

  /** Ends the tracking for a copy that no backup will be compared with, e.g. because another node makes the backups now. */
  async forgetIfExpired(onServer: OnServer): Promise<void> {
    const last = await this.#read();
    if (last === null || !isExpired(last)) return;
    await onServer(endTracking);
    await removeFiles([this.#file]);
  }

  /** Ends the tracking. */
  async #unchangedBlocks(
    session: SqlSession,
    last: Remembered | null,
    { tables, idle }: { readonly tables: readonly QuietTable[]; readonly idle: Lsn | null },
  ): Promise<Blocks> {
    const earlier = byPath(last?.tables ?? []);
    const blocks: Blocks = new Map();
    const written = new Map<number, { readonly path: string; readonly unchanged: Uint8Array }>();
    for (const { path, space, bytes, identity, version } of tables) {
      const former = earlier.get(path);
      if (former?.identity !== identity) continue;
      const unchanged = new Uint8Array(Math.floor(Math.min(bytes, former.bytes) / unchangedBlockBytes)).fill(
        1,
      );
      if (former.version === version) blocks.set(path, unchanged);
      else written.set(space, { path, unchanged });
    }
    await endTracking(session, async (range) => {
      const coversAll = String(range.from) === last?.trackedFrom && idle !== null && range.to >= idle;
      if (written.size === 0 || !coversAll) return;
      const isComplete = await readWrittenPages(
        { session, dataDirectory: this.#data },
        range,
        (space, page) => {
          const block = Math.floor((page * pageBytes) / unchangedBlockBytes);
          written.get(space)?.unchanged.fill(0, block, block + 1);
        },
      );
      if (isComplete) for (const { path, unchanged } of written.values()) blocks.set(path, unchanged);
    });
    return blocks;
  }

  async #read(): Promise<Remembered | null> {
    try {
      const content: unknown = JSON.parse((await readPlainFile(this.#file)) ?? 'null');
      return Value.Check(Remembered, content) ? content : null;
    } catch {
      // A damaged file must not prevent backups. The next copy is read completely, and replaces it.
      return null;
    }
  }

  async #write(last: Remembered): Promise<void> {
    await replaceFile(this.#file, JSON.stringify(last));
  }
}

const isExpired = ({ trustedSince }: Remembered): boolean => Math.abs(Date.now() - trustedSince) > trustedMs;
