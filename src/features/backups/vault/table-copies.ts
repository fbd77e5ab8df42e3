import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { matching, readListed } from './read-listed.ts';
import { getSealed, putSealed, type SealedFolder } from './sealed-folder.ts';

/**
 * Copies of tables as SQL text for psql:
 *
 *   <id>/manifest    description; written last, so that a copy without it is incomplete
 *   <id>/<number>    parts of the text, in order
 */
const Manifest = Type.Object({
  format: Type.Literal(1),
  /** The name in requests, such as `postgres_$$_public.t1`. */
  tables: Type.String(),
  /** ISO 8601. */
  takenAt: Type.String(),
  parts: Type.Integer({ minimum: 0 }),
  bytes: Type.Integer({ minimum: 0 }),
});

export type TableCopy = Static<typeof Manifest> & { readonly id: string };

/** In bytes, before compression. */
const partBytes = 8 * 1024 * 1024;
const manifestName = /\/([^/]+)\/manifest$/;

const partOf = (id: string, number: number): string => `${id}/${String(number).padStart(8, '0')}`;

/** Writes the text of one copy. */
export class TableCopyWriter {
  readonly #folder: SealedFolder;
  readonly #id: string;
  readonly #signal: AbortSignal;
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  #parts = 0;
  #bytes = 0;

  constructor(folder: SealedFolder, id: string, signal: AbortSignal) {
    this.#folder = folder;
    this.#id = id;
    this.#signal = signal;
  }

  get bytes(): number {
    return this.#bytes + this.#pendingBytes;
  }

  async add(text: string): Promise<void> {
    const part = Buffer.from(text);
    this.#pending.push(part);
    this.#pendingBytes += part.length;
    if (this.#pendingBytes >= partBytes) await this.#store();
  }

  async finish(facts: Pick<TableCopy, 'tables' | 'takenAt'>): Promise<TableCopy> {
    if (this.#pendingBytes > 0) await this.#store();
    const manifest = { format: 1 as const, ...facts, parts: this.#parts, bytes: this.#bytes };
    const content = Buffer.from(JSON.stringify(manifest));
    await putSealed(this.#folder, `${this.#id}/manifest`, content, this.#signal);
    return { id: this.#id, ...manifest };
  }

  async #store(): Promise<void> {
    const content = Buffer.concat(this.#pending);
    this.#pending = [];
    this.#pendingBytes = 0;
    await putSealed(this.#folder, partOf(this.#id, this.#parts), content, this.#signal);
    this.#parts += 1;
    this.#bytes += content.length;
  }
}

export type FoundCopy = TableCopy & { readonly folder: SealedFolder };

/**
 * Complete copies, oldest first.
 * @param folders encrypted copies of a table have another one than plain copies
 */
export async function listTableCopies(
  folders: readonly SealedFolder[],
  signal: AbortSignal,
): Promise<readonly FoundCopy[]> {
  const copies: FoundCopy[] = [];
  for (const folder of folders) copies.push(...(await copiesIn(folder, signal)));
  return copies.toSorted((a, b) => Date.parse(a.takenAt) - Date.parse(b.takenAt));
}

function copiesIn(folder: SealedFolder, signal: AbortSignal): Promise<readonly FoundCopy[]> {
  return readListed({
    list: async () => matching(await folder.vault.list(folder.folder, signal), manifestName),
    async read(id): Promise<FoundCopy> {
      const content: unknown = JSON.parse((await read(folder, `${id}/manifest`, signal)).toString('utf8'));
      if (Value.Check(Manifest, content)) return { ...content, id, folder };
      const what = `${folder.vault.description}: this version cannot read ${folder.folder}/${id}`;
      throw new KlusterError('backup_damaged', what);
    },
  });
}

/** The text of a copy, in parts. */
export async function* readTableCopy(
  { folder, id, parts }: FoundCopy,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  for (let number = 0; number < parts; number += 1) yield read(folder, partOf(id, number), signal);
}

/** Deletes all other copies, also incomplete ones. Manifests first, so that no incomplete copy counts as complete. */
export async function removeOtherTableCopies(
  { vault, folder }: SealedFolder,
  kept: readonly TableCopy[],
  signal: AbortSignal,
): Promise<void> {
  const ids = new Set(kept.map(({ id }) => id));
  const others = (await vault.list(folder, signal)).filter(
    ({ name }) => !ids.has(name.slice(folder.length + 1).split('/')[0] ?? ''),
  );
  const isManifest = ({ name }: { readonly name: string }): boolean => manifestName.test(name);
  for (const { name } of [...others.filter(isManifest), ...others.filter((one) => !isManifest(one))])
    await vault.remove(name, signal);
}

async function read(folder: SealedFolder, name: string, signal: AbortSignal): Promise<Buffer> {
  const content = await getSealed(folder, name, signal);
  if (content !== null) return content;
  const { vault, folder: path } = folder;
  throw new KlusterError('backup_damaged', `${vault.description} lacks ${path}/${name}`);
}
