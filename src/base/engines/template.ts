import { chmod, mkdir, mkdtemp, readdir, rename, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { unlessMissing } from '../core/errors/has-code.ts';
import { withDeadline } from '../core/abort.ts';
import { makeOwnDirectory, removeTree } from '../system/file-tree.ts';
import { lockFile } from '../system/file-lock.ts';
import type { EngineUser } from './installation/installation.ts';

/**
 * An initialized data directory, created once per machine and engine version and copied for every instance.
 */
export interface Template {
  /** Engine, version and revision of the template, e.g. `mysql-9.7.4-1`. */
  readonly name: string;
  /** Creates the data directory in `directory`, which is empty and belongs to the engine user. */
  build(directory: string, signal: AbortSignal): Promise<void>;
}

const complete = 'complete';
const makingMs = 180_000;
const dayMs = 86_400_000;
/** Each version of an engine has its own template. One that is deleted is made again when it is needed. */
const keptMs = 30 * dayMs;

/** Creates each template only once, also if several calls or processes need it at the same time. */
export class TemplateStore {
  readonly #root: string;
  readonly #user: EngineUser;
  readonly #making = new Map<string, Promise<string>>();

  constructor(root: string, user: EngineUser) {
    this.#root = root;
    this.#user = user;
  }

  /** The directory of the finished template. If its creation fails, all waiting calls fail. */
  async directory(template: Template): Promise<string> {
    const making = this.#making.get(template.name);
    if (making !== undefined) return making;
    // Without the signal of the caller, because others may wait for the same template.
    const made = withDeadline(makingMs, undefined, (signal) => this.#findOrMake(template, signal)).finally(
      () => {
        this.#making.delete(template.name);
      },
    );
    this.#making.set(template.name, made);
    return made;
  }

  async #findOrMake(template: Template, signal: AbortSignal): Promise<string> {
    const final = join(this.#root, template.name, complete);
    const parent = join(this.#root, template.name);
    if ((await unusedMs(parent)) < dayMs && (await exists(final))) return final;
    await this.#locked(parent, signal, async () => {
      await mkdir(parent, { recursive: true });
      await utimes(parent, new Date(), new Date());
      if (await exists(final)) return;
      await removeHalfMade(parent);
      await this.#make(template, { parent, final, signal });
    });
    await this.#removeUnused(signal);
    return final;
  }

  async #locked(parent: string, signal: AbortSignal, work: () => Promise<void>): Promise<void> {
    await mkdir(this.#root, { recursive: true });
    const lock = await lockFile(`${parent}.lock`, signal);
    try {
      await work();
    } finally {
      await lock.release();
    }
  }

  async #removeUnused(signal: AbortSignal): Promise<void> {
    for (const entry of await readdir(this.#root, { withFileTypes: true })) {
      const parent = join(this.#root, entry.name);
      if (!entry.isDirectory() || (await unusedMs(parent)) < keptMs) continue;
      await this.#locked(parent, signal, async () => {
        if ((await unusedMs(parent)) < keptMs) return;
        // After a crash, nobody must take the rest for a complete template.
        await unlessMissing(rename(join(parent, complete), join(parent, 'unused')));
        await removeTree(parent);
      });
    }
  }

  /** The template gets its name by a rename at the end, so nobody uses an incomplete one. */
  async #make(
    template: Template,
    { parent, final, signal }: { parent: string; final: string; signal: AbortSignal },
  ): Promise<void> {
    const making = await mkdtemp(join(parent, 'making-'));
    await chmod(making, 0o711);
    const directory = join(making, 'data');
    try {
      await makeOwnDirectory(directory, this.#user);
      await template.build(directory, signal);
      await rename(directory, final);
    } finally {
      await removeTree(making);
    }
  }
}

/** The time of the directory is that of its last use, to within a day. 0 if it is missing. */
async function unusedMs(parent: string): Promise<number> {
  const found = await unlessMissing(stat(parent));
  return found === undefined ? 0 : Date.now() - found.mtimeMs;
}

async function exists(path: string): Promise<boolean> {
  return (await unlessMissing(stat(path))) !== undefined;
}

/**
 * Removes leftovers of a process that was killed while it created this template. The caller holds the lock.
 */
async function removeHalfMade(parent: string): Promise<void> {
  for (const name of await readdir(parent)) {
    await removeTree(join(parent, name));
  }
}
