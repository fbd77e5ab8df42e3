import { mkdir, open, readdir, rm, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import Type from 'typebox';
import Value from 'typebox/value';
import { hasCode } from '../../base/core/errors/has-code.ts';
import { keptMs, recordMs } from '../../base/core/figures.ts';
import { SerialQueue } from '../../base/core/serial-queue.ts';
import { readPart } from '../../base/system/plain-file.ts';
import { replaceFile } from '../../base/system/replace-file.ts';

/** Number of records in a file. */
const capacity = keptMs / recordMs;
const headerBytes = 4096;
const numberBytes = 4;

const Header = Type.Object({ format: Type.Literal(1), figures: Type.Array(Type.String()) });

/** The values of one record by name; null if a value is unknown. */
export type RecordedValues = Readonly<Record<string, number | null>>;

/** Records in the order of their times. In columns, because a day has 200,000 values. */
export interface FoundRecords {
  /** Numbers of their intervals since 1970. */
  readonly ticks: readonly number[];
  /** One value per record by name; NaN if it is unknown. */
  readonly values: ReadonlyMap<string, readonly number[]>;
}

export const noRecords: FoundRecords = { ticks: [], values: new Map() };

/** Includes both ends. */
export interface TickRange {
  readonly first: number;
  readonly last: number;
}

interface Layout {
  readonly figures: readonly string[];
  /** The number of the interval, the values, and a checksum. */
  readonly bytes: number;
}

const layoutOf = (figures: readonly string[]): Layout => ({
  figures,
  bytes: (figures.length + 2) * numberBytes,
});

interface Selection {
  readonly bytes: number;
  /** The values to read. */
  readonly columns: readonly { readonly name: string; readonly offset: number }[];
}

function selection({ figures, bytes }: Layout, wanted: readonly string[]): Selection {
  const columns = figures.map((name, index) => ({ name, offset: (index + 1) * numberBytes }));
  return { bytes, columns: columns.filter(({ name }) => wanted.includes(name)) };
}

const placeOf = (tick: number, { bytes }: Pick<Layout, 'bytes'>): number =>
  headerBytes + (tick % capacity) * bytes;

function encoded(tick: number, values: RecordedValues, { figures, bytes }: Layout): Buffer {
  const record = Buffer.alloc(bytes);
  record.writeUInt32LE(tick);
  for (const [index, name] of figures.entries())
    record.writeFloatLE(values[name] ?? Number.NaN, (index + 1) * numberBytes);
  record.writeUInt32LE(crc32(record.subarray(0, bytes - numberBytes)), bytes - numberBytes);
  return record;
}

/** False if the place has never been written, was written for another time, or a write was interrupted. */
function isWhole(tick: number, record: Buffer): boolean {
  const end = record.length - numberBytes;
  return (
    end > 0 && record.readUInt32LE() === tick && crc32(record.subarray(0, end)) === record.readUInt32LE(end)
  );
}

function headerText(figures: readonly string[]): Buffer {
  const header = Buffer.alloc(headerBytes);
  header.write(JSON.stringify({ format: 1, figures }));
  return header;
}

/** Null for files of unknown formats and damaged files. */
function layoutIn(header: Buffer): Layout | null {
  const [text = ''] = header.toString('utf8').split('\0', 1);
  try {
    const found: unknown = JSON.parse(text);
    return Value.Check(Header, found) ? layoutOf(found.figures) : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** All records between two intervals, including both. */
async function readRecords(
  file: FileHandle,
  chosen: Selection,
  { first, last }: TickRange,
): Promise<FoundRecords> {
  const ticks: number[] = [];
  const columns = chosen.columns.map((column) => ({ ...column, values: new Array<number>() }));
  for (let from = Math.max(first, last - capacity + 1); from <= last;) {
    // Records of consecutive times are side by side, except at the end of the file.
    const count = Math.min(last - from + 1, capacity - (from % capacity));
    const bytes = await readPart(file, placeOf(from, chosen), count * chosen.bytes);
    for (let start = 0; start + chosen.bytes <= bytes.length; start += chosen.bytes) {
      const tick = from + start / chosen.bytes;
      if (!isWhole(tick, bytes.subarray(start, start + chosen.bytes))) continue;
      ticks.push(tick);
      for (const { offset, values } of columns) values.push(bytes.readFloatLE(start + offset));
    }
    from += count;
  }
  return { ticks, values: new Map(columns.map(({ name, values }) => [name, values])) };
}

/**
 * A file with the figures of the last 24 hours. The place of a record follows from its time, so a new record
 * replaces the one of the day before, and nothing else needs to be written. If a write is interrupted, only
 * this record is lost.
 */
export class RingFile {
  readonly #path: string;
  readonly #layout: Layout;
  readonly #turns = new SerialQueue();
  #state: 'unknown' | 'prepared' | 'removed' = 'unknown';

  /** @param figures names of the values. An existing file with other names is converted */
  constructor(path: string, figures: readonly string[]) {
    this.#path = path;
    this.#layout = layoutOf(figures);
  }

  async write(tick: number, values: RecordedValues): Promise<void> {
    const record = encoded(tick, values, this.#layout);
    await this.#withFile('r+', async (file) => {
      const { bytesWritten } = await file.write(record, 0, record.length, placeOf(tick, this.#layout));
      if (bytesWritten < record.length) throw new Error(`${this.#path}: the disk has no room for a record`);
    });
  }

  /** Records that were not written, or not completely, are left out. */
  async read(range: TickRange, wanted: readonly string[]): Promise<FoundRecords> {
    const chosen = selection(this.#layout, wanted);
    return (await this.#withFile('r', (file) => readRecords(file, chosen, range))) ?? noRecords;
  }

  /** Deletes the file. Later writes have no effect. */
  async remove(): Promise<void> {
    await this.#turns.take(async () => {
      this.#state = 'removed';
      await rm(this.#path, { force: true });
    });
  }

  /** Null if the file was removed. */
  async #withFile<Result>(
    flags: 'r' | 'r+',
    work: (file: FileHandle) => Promise<Result>,
  ): Promise<Result | null> {
    return this.#turns.take(async () => {
      if (this.#state === 'removed') return null;
      if (this.#state === 'unknown') await this.#prepare();
      // After an error the next use checks the file again, because somebody may have deleted it.
      this.#state = 'unknown';
      const result = await withOpenFile(this.#path, flags, work);
      this.#state = 'prepared';
      return result;
    });
  }

  /** Creates the file if it is missing, or converts one with other figures. */
  async #prepare(): Promise<void> {
    const { figures } = this.#layout;
    try {
      await withOpenFile(this.#path, 'r', async (file) => {
        const found = layoutIn(await readPart(file, 0, headerBytes));
        if (JSON.stringify(found?.figures) === JSON.stringify(figures)) return;
        const all = { first: 0, last: Math.ceil(Date.now() / recordMs) };
        const records =
          found === null ? noRecords : await readRecords(file, selection(found, found.figures), all);
        await replaceFile(this.#path, wholeFile(this.#layout, records));
      });
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) throw error;
      await replaceFile(this.#path, headerText(figures));
    }
  }
}

async function withOpenFile<Result>(
  path: string,
  flags: 'r' | 'r+',
  work: (file: FileHandle) => Promise<Result>,
): Promise<Result> {
  const file = await open(path, flags);
  try {
    return await work(file);
  } finally {
    await file.close();
  }
}

function wholeFile(layout: Layout, { ticks, values }: FoundRecords): Buffer {
  const content = Buffer.alloc(headerBytes + capacity * layout.bytes);
  headerText(layout.figures).copy(content);
  for (const [index, tick] of ticks.entries()) {
    const record = Object.fromEntries([...values].map(([name, column]) => [name, column[index] ?? null]));
    encoded(tick, record, layout).copy(content, placeOf(tick, layout));
  }
  return content;
}

const extension = '.ring';

/** The directory with one file per server, and one for the machine. */
export class RingFiles {
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /** Deletes files that belong to none of the names, and leftovers of interrupted writes. */
  static async open(directory: string, names: readonly string[]): Promise<RingFiles> {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const kept = new Set(names.map((name) => `${name}${extension}`));
    for (const file of await readdir(directory))
      if (!kept.has(file)) await rm(join(directory, file), { force: true, recursive: true });
    return new RingFiles(directory);
  }

  file(name: string, figures: readonly string[]): RingFile {
    return new RingFile(join(this.#directory, `${name}${extension}`), figures);
  }
}
