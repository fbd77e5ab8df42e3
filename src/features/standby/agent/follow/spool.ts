import { mkdir, open, readdir, rm, stat, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import { Compile } from 'typebox/compile';
import Value from 'typebox/value';
import { Item, Mark, type Spooled } from '../../core/follow/items.ts';
import { frameHeader, frameKinds, FrameReader, SpoolDamaged, type Frame, type FrameKind } from './frames.ts';

/** The first frame of a segment. */
const Head = Type.Object({
  /** Of the whole spool. */
  id: Type.String(),
  begunAt: Type.Number(),
  /** What the log had before the segment, in a form that its receiver chooses. */
  before: Type.String(),
  /** For a shard: the format description of its row events, in base64. */
  format: Type.String(),
  /** The last one before the segment. */
  mark: Type.Union([Mark, Type.Null()]),
});
export type Head = Static<typeof Head>;

interface Segment {
  readonly number: number;
  readonly path: string;
  readonly head: Head;
  bytes: number;
}

const segmentBytes = 16 * 1024 * 1024;
const bufferBytes = 1024 * 1024;
/** In ms. What a crash of the machine takes away is received again, if the primary cluster is still there. */
const syncMs = 1000;
const keptMarks = 32;
const scannedItems = 2000;
const itemForm = Compile(Item);
const parseJson = ({ content }: Frame): unknown => JSON.parse(content.toString());

function parseItem(frame: Frame): Item {
  const item = parseJson(frame);
  if (itemForm.Check(item)) return item;
  throw new SpoolDamaged('the spool has an item of an unknown form, so its log is received again');
}

/**
 * The part of one log that has arrived and is not applied yet, in files. The item of a transaction follows its data, so data
 * without an item mean nothing. One task writes, and another one reads.
 */
export class Spool {
  readonly #directory: string;
  readonly #segments: Segment[] = [];
  #scanner = new FrameReader();
  #reader = new FrameReader();
  #cursor = { segment: 0, at: 0 };
  #file: FileHandle | null = null;
  #buffer: Buffer[] = [];
  #buffered = 0;
  #syncedAt = 0;
  #tail: readonly Item[] = [];
  #marks: Mark[] = [];
  #hasFailed = false;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /** Cuts off what a crash has left incomplete. */
  static async open(directory: string): Promise<Spool> {
    const spool = new Spool(directory);
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const numbers = (await readdir(directory)).map(Number).filter(Number.isSafeInteger);
    for (const number of numbers.toSorted((one, other) => one - other)) await spool.#find(number);
    await spool.#recover();
    return spool;
  }

  /** The heads of the first and the last segment; undefined while it is empty. */
  get first(): Head | undefined {
    return this.#segments[0]?.head;
  }

  get last(): Head | undefined {
    return this.#segments.at(-1)?.head;
  }

  /** The items that the last segment had when the spool was opened. */
  get tail(): readonly Item[] {
    return this.#tail;
  }

  /** The last one. */
  get mark(): Mark | null {
    return this.#marks.at(-1) ?? null;
  }

  /** The last few. */
  get marks(): readonly Mark[] {
    return this.#marks;
  }

  get bytes(): number {
    return this.#segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Where the next frame begins in its segment. */
  get place(): number {
    return (this.#segments.at(-1)?.bytes ?? 0) + this.#buffered;
  }

  get needsFlush(): boolean {
    return this.#buffered >= bufferBytes;
  }

  get needsSegment(): boolean {
    return this.#file === null || this.place >= segmentBytes;
  }

  /** After an error of the disk it must be opened again. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Whether `scan` has returned all that is written. */
  get isScanned(): boolean {
    const last = this.#segments.at(-1);
    return last === undefined || (this.#cursor.segment === last.number && this.#cursor.at >= last.bytes);
  }

  /** Begins a segment. Only between transactions. */
  async begin(head: Omit<Head, 'mark'>): Promise<void> {
    await this.close();
    const number = (this.#segments.at(-1)?.number ?? 0) + 1;
    const segment = { number, path: this.#path(number), head: { ...head, mark: this.mark }, bytes: 0 };
    this.#file = await this.#writing(() => open(segment.path, 'w', 0o600));
    this.#segments.push(segment);
    this.addData(frameKinds.head, Buffer.from(JSON.stringify(segment.head)));
    await this.flush();
  }

  addData(kind: FrameKind, content: Buffer): void {
    const header = frameHeader(kind, content);
    this.#buffer.push(header, content);
    this.#buffered += header.length + content.length;
  }

  addItem(item: Item): void {
    this.addData(frameKinds.item, Buffer.from(JSON.stringify(item)));
    if (item.kind === 'mark') this.#marks = [...this.#marks.slice(-keptMarks), item];
  }

  /** Lets the reader see what was added. */
  async flush(): Promise<void> {
    const [file, segment] = [this.#file, this.#segments.at(-1)];
    if (file === null || segment === undefined || this.#buffered === 0) return;
    await this.#writing(() => file.writeFile(Buffer.concat(this.#buffer)));
    segment.bytes += this.#buffered;
    [this.#buffer, this.#buffered] = [[], 0];
    if (performance.now() - this.#syncedAt < syncMs) return;
    this.#syncedAt = performance.now();
    await this.#writing(() => file.datasync());
  }

  /** Ends the segment that is being written. */
  async close(): Promise<void> {
    const file = this.#file;
    if (file === null) return;
    try {
      if (this.#hasFailed) return;
      await this.flush();
      await this.#writing(() => file.datasync());
    } finally {
      this.#file = null;
      await file.close();
    }
  }

  /**
   * Some of the next items; none if there are no more.
   * @throws SpoolDamaged
   */
  async scan(): Promise<readonly Spooled[]> {
    const items: Spooled[] = [];
    while (items.length < scannedItems && !this.isScanned) {
      const { segment: number, at } = this.#cursor;
      const segment = this.#segments.find(
        (one) => one.number > number || (one.number === number && at < one.bytes),
      );
      if (segment === undefined) break;
      this.#cursor = { segment: segment.number, at: segment.number === number ? at : 0 };
      while (items.length < scannedItems && this.#cursor.at < segment.bytes) {
        const frame = await this.#scanner.read(segment, this.#cursor.at, frameKinds.item);
        if (frame.kind === frameKinds.item)
          items.push(Object.assign(parseItem(frame), { segment: segment.number }));
        this.#cursor.at = frame.end;
      }
    }
    return items;
  }

  /** @throws SpoolDamaged */
  async *data({ segment: number, from, to }: Spooled<Exclude<Item, Mark>>): AsyncGenerator<Frame> {
    const segment = this.#segments.find((one) => one.number === number);
    if (segment === undefined) throw new RangeError('a segment was deleted before it was applied');
    for (let at = from; at < to;) {
      const frame = await this.#reader.read(segment, at);
      yield frame;
      at = frame.end;
    }
  }

  /** Deletes the segments before this one. */
  async trim(first: number): Promise<void> {
    while (this.#segments.length > 1 && (this.#segments[0]?.number ?? first) < first)
      for (const { path } of this.#segments.splice(0, 1)) await rm(path, { force: true });
  }

  /** Only while nobody writes. */
  async clear(): Promise<void> {
    await this.close();
    // The oldest first, because a spool that begins too late is recognized, and one with a gap is not.
    for (const { path } of this.#segments.splice(0)) await rm(path, { force: true });
    [this.#tail, this.#marks, this.#cursor] = [[], [], { segment: 0, at: 0 }];
    [this.#scanner, this.#reader] = [new FrameReader(), new FrameReader()];
  }

  #path(number: number): string {
    return join(this.#directory, String(number));
  }

  async #writing<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    }
  }

  /** Segments behind a missing or damaged one are of no use. */
  async #find(number: number): Promise<void> {
    const path = this.#path(number);
    const { size: bytes } = await stat(path);
    const frame = await unlessDamaged(
      new FrameReader().read({ path, bytes: Math.min(bytes, bufferBytes) }, 0),
    );
    const head = frame === null ? null : parseJson(frame);
    const isNext = number === (this.#segments.at(-1)?.number ?? number - 1) + 1;
    if (isNext && Value.Check(Head, head)) this.#segments.push({ number, path, head, bytes });
    else await rm(path);
  }

  async #recover(): Promise<void> {
    const segment = this.#segments.at(-1);
    if (segment === undefined) return;
    const reader = new FrameReader();
    const items: Item[] = [];
    let [at, end] = [0, 0];
    while (at < segment.bytes) {
      const frame = await unlessDamaged(reader.read(segment, at));
      if (frame === null) break;
      at = frame.end;
      const item = frame.kind === frameKinds.item ? parseJson(frame) : null;
      if (item !== null && !itemForm.Check(item)) break;
      if (item !== null) items.push(item);
      if (item !== null || frame.kind === frameKinds.head) end = at;
    }
    const file = await open(segment.path, 'r+');
    try {
      await file.truncate(end);
      await file.datasync();
    } finally {
      await file.close();
    }
    segment.bytes = end;
    this.#tail = items;
    this.#marks = [segment.head.mark, ...items].filter((item) => item?.kind === 'mark').slice(-keptMarks);
  }
}

const unlessDamaged = (reading: Promise<Frame>): Promise<Frame | null> =>
  reading.catch((error: unknown) => {
    if (error instanceof SpoolDamaged) return null;
    throw error;
  });
