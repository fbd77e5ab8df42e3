import type { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { withDeadline } from '../../../base/core/abort.ts';
import {
  diagnosticsFolder,
  indexName,
  type DiagnosticsIndexJson,
} from '../../../base/core/api/diagnostics-json.ts';
import { jsonWithoutSecrets, withoutSecretForms } from '../../../base/core/diagnostics/secret-forms.ts';
import { secretMask } from '../../../base/core/diagnostics/secret-mask.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { chunks } from '../../../base/core/worker-pool.ts';
import { packageVersion } from '../../../base/system/package-version.ts';
import { tarArchive, type AddFile } from '../../../base/system/tar-archive.ts';
import type { Scope } from './scope.ts';

/** Limits of one archive. What does not fit is named in its index. */
const longestMs = 120_000;
const mostBytes = 1024 ** 3;
/** In ms, for one file or one question. */
const partMs = 15_000;
/** Between two of these, the manager does its other work. */
const linesAtOnce = 500;

/** The files of an archive while they are collected. No failure of a part ends it. */
export class Collection {
  readonly files: { name: string; bytes: number; cut: boolean }[] = [];
  readonly missing: { what: string; why: string }[] = [];
  readonly #add: AddFile;
  readonly #signal: AbortSignal;
  readonly #until = performance.now() + longestMs;
  #mask = (text: string): string => text;
  #bytes = 0;

  constructor(add: AddFile, signal: AbortSignal) {
    this.#add = add;
    this.#signal = signal;
  }

  /** Removes these texts from all later files. */
  hide(secrets: readonly string[]): void {
    const [earlier, mask] = [this.#mask, secretMask(secrets)];
    this.#mask = (text) => mask(earlier(text));
  }

  miss(what: string, why: string): void {
    this.missing.push({ what, why });
  }

  /** Undefined if it fails or takes too long. The index then says so. */
  async attempt<T>(
    what: string,
    read: (signal: AbortSignal) => Promise<T>,
    ms = partMs,
  ): Promise<T | undefined> {
    const left = Math.ceil(this.#until - performance.now());
    try {
      if (left > 0 && this.#bytes < mostBytes)
        return await withDeadline(Math.min(ms, left), this.#signal, read);
      this.miss(
        what,
        `the archive has reached its limit of ${left > 0 ? 'size' : 'time'}; choose one cluster, or a shorter period`,
      );
    } catch (error) {
      this.#signal.throwIfAborted();
      this.miss(what, errorText(error));
    }
    return undefined;
  }

  /** For a text from which the forms of secrets were removed already. */
  async addText(name: string, text: string, cut: boolean): Promise<void> {
    const pieces: Buffer[] = [];
    for (const lines of chunks(text.split(/(?<=\n)/), linesAtOnce)) {
      pieces.push(Buffer.from(this.#mask(lines.join(''))));
      await setImmediate();
    }
    await this.#addFile(name, Buffer.concat(pieces), cut);
  }

  async addJson(name: string, value: unknown): Promise<void> {
    const text = jsonWithoutSecrets(value, (member) => withoutSecretForms(this.#mask(member)), 2);
    await this.#addFile(name, Buffer.from(`${text}\n`), false);
  }

  /** Adds the answer to a question, or notes why there is none. */
  async ask(name: string, read: (signal: AbortSignal) => Promise<unknown>, ms?: number): Promise<void> {
    const answer = await this.attempt(name, read, ms);
    if (answer !== undefined) await this.addJson(name, answer);
  }

  async #addFile(name: string, content: Buffer, cut: boolean): Promise<void> {
    this.files.push({ name, bytes: content.length, cut });
    this.#bytes += content.length;
    await this.#add(name, content);
  }
}

/** An archive with everything that `collect` adds, and with an index as its last file. */
export function diagnosticsArchive(
  collector: DiagnosticsIndexJson['collected_by'],
  { cluster, since, doubt }: Scope,
  collect: (collection: Collection) => Promise<void>,
): Readable {
  return tarArchive(async (add, signal) => {
    const began = new Date().toISOString();
    const collection = new Collection(
      (name, content) => add(`${diagnosticsFolder}/${name}`, content),
      signal,
    );
    if (doubt !== undefined) collection.miss('the limit to one cluster', doubt);
    await collect(collection);
    const index: DiagnosticsIndexJson = {
      version: packageVersion(),
      collected_at: began,
      collected_by: collector,
      cluster: cluster?.name ?? null,
      since: since?.toISOString() ?? null,
      missing: collection.missing,
      files: collection.files.toSorted((one, other) => one.name.localeCompare(other.name)),
    };
    await collection.addJson(indexName, index);
  });
}
