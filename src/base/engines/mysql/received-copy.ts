import { lstat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { unlessMissing } from '../../core/errors/has-code.ts';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import type { EngineUser } from '../../system/engine-user.ts';
import { copyTree, makeOwnDirectory, removeTree, syncDirectory } from '../../system/file-tree.ts';
import { moveFile } from '../../system/plain-file.ts';
import { replaceFile } from '../../system/replace-file.ts';
import type { Receiving, ReceivedCopy } from '../engine.ts';
import type { SqlSession } from '../sql.ts';
import { layoutBelow, makePlaces, type MysqlLayout } from './layout.ts';
import { redoDirectory } from './template.ts';

/** Runs `work` on a private server, gives the data the accounts of the instance, and ends the server in order. */
type Open = (
  copy: MysqlLayout,
  work: (session: SqlSession) => Promise<void>,
  signal: AbortSignal,
) => Promise<void>;

const exists = async (path: string): Promise<boolean> => (await unlessMissing(lstat(path))) !== undefined;

/** Data of another cluster, which wait beside the data of a storage node until they replace them. */
export class MysqlReceivedCopy implements ReceivedCopy {
  readonly place: string;
  readonly #layout: MysqlLayout;
  readonly #copy: MysqlLayout;
  readonly #user: EngineUser;
  readonly #open: Open;

  constructor(layout: MysqlLayout, user: EngineUser, open: Open) {
    [this.place] = layout.directories;
    this.#layout = layout;
    this.#copy = layoutBelow(join(this.place, 'received'));
    this.#user = user;
    this.#open = open;
  }

  /** Where the data are while the directories of the instance are deleted and made again. */
  get #aside(): string {
    return `${this.place}.received`;
  }

  async receive({ authority, fill, open }: Receiving, signal: AbortSignal): Promise<void> {
    const copy = this.#copy;
    const [directory] = copy.directories;
    await makeOwnDirectory(directory, this.#user);
    const authorityFile = join(directory, 'authority.pem');
    await replaceFile(authorityFile, authority, this.#user);
    await fill({ directory: copy.data, authorityFile });
    await makePlaces(copy, this.#user);
    await this.#open(copy, open, signal);
    await removeTree(copy.sockets);
  }

  async adopt(refill: Parameters<ReceivedCopy['adopt']>[0]): Promise<void> {
    if (!(await exists(this.#aside))) {
      if (!(await exists(this.#copy.data)))
        throw new KlusterError('standby_copy_lost', `there is no copy in ${this.#copy.data}`);
      await moveFile(this.#copy.data, this.#aside);
      await syncDirectory(dirname(this.place));
    }
    try {
      await refill((signal) => this.#moveIn(signal));
    } finally {
      await removeTree(this.#aside);
    }
  }

  async #moveIn(signal: AbortSignal): Promise<void> {
    const { data, redo } = this.#layout;
    await makePlaces(this.#layout, this.#user);
    await moveFile(this.#aside, data);
    await syncDirectory(this.place);
    await syncDirectory(dirname(this.place));
    const from = join(data, redoDirectory);
    await copyTree({ from, to: join(redo, redoDirectory), user: this.#user, signal });
    await removeTree(from);
  }

  async remove(): Promise<void> {
    for (const path of [this.#copy.sockets, ...this.#copy.directories, this.#aside]) await removeTree(path);
  }
}
