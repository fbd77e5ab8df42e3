import { statSync } from 'node:fs';
import type { DiskReport } from '../../core/agent-protocol.ts';
import type { EngineUser } from '../../engines/installation/installation.ts';
import { SharedWatch } from './shared-watch.ts';

/** Worst state first. */
const severity: readonly DiskReport['state'][] = ['frozen', 'failing', 'full', 'low', 'room'];

/** The disks with directories of one instance. */
export class InstanceDisks {
  readonly #watches: readonly { readonly watch: SharedWatch; readonly leave: () => void }[];

  /** Creates one watch per file system. The engine's user must be able to write to the directories. */
  constructor(directories: readonly string[], user: EngineUser, changed: () => void) {
    const byDevice = new Map(
      directories.flatMap((directory) => {
        const found = statSync(directory, { throwIfNoEntry: false });
        return found === undefined ? [] : [[found.dev, directory] as const];
      }),
    );
    this.#watches = [...byDevice].map(([device, directory]) => {
      const tenant = { directory, changed };
      const watch = SharedWatch.join(device, user, tenant);
      return { watch, leave: () => watch.leave(tenant) };
    });
  }

  /** Report of the disk in the worst state. */
  get report(): DiskReport | null {
    const reports = this.#watches.map(({ watch }) => watch.report);
    return severity.flatMap((state) => reports.find((report) => report.state === state) ?? [])[0] ?? null;
  }

  stop(): void {
    for (const { leave } of this.#watches) leave();
  }
}
