import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { DiskReport } from '../../base/core/agent-protocol.ts';
import type { EngineUser } from '../../base/engines/installation/installation.ts';
import { availableBytes, DiskWatch } from './disk-watch.ts';
import { WriteProbe } from './write-probe.ts';

/** An instance with a directory on the disk. Its engine's user can write there. */
export interface DiskTenant {
  readonly directory: string;
  /** Called when the state of the disk changes, and soon after joining a disk without free space. */
  changed(): void;
}

/** In a directory of an instance; removed together with it. */
const probeFile = '.kluster-write-probe';

const watches = new Map<string, SharedWatch>();

/**
 * One watch per file system and engine user, shared by all instances, because every check starts a process
 * and has the same result for all.
 */
class SharedWatch {
  readonly #key: string;
  readonly #tenants: Set<DiskTenant>;
  readonly #watch: DiskWatch;

  private constructor(key: string, user: EngineUser, first: DiskTenant) {
    this.#key = key;
    this.#tenants = new Set([first]);
    const asked = (): DiskTenant => [...this.#tenants][0] ?? first;
    this.#watch = new DiskWatch({
      access: {
        write: () => {
          const tenant = asked();
          const probe = new WriteProbe(join(tenant.directory, probeFile), user);
          // The directory may be gone, which is no fault of the disk. The next check uses the directory of
          // another instance.
          void probe.outcome.then(({ kind }) => {
            if (kind === 'unknown' && this.#tenants.delete(tenant)) this.#tenants.add(tenant);
          });
          return probe;
        },
        available: () => availableBytes(asked().directory),
      },
      changed: () => {
        for (const tenant of this.#tenants) tenant.changed();
      },
    });
  }

  static join(device: number, user: EngineUser, tenant: DiskTenant): SharedWatch {
    const key = `${String(device)}:${String(user.uid)}`;
    const known = watches.get(key);
    if (known === undefined) {
      const made = new SharedWatch(key, user, tenant);
      watches.set(key, made);
      return made;
    }
    known.#tenants.add(tenant);
    if (known.report.state !== 'room')
      queueMicrotask(() => {
        if (known.#tenants.has(tenant)) tenant.changed();
      });
    return known;
  }

  get report(): DiskReport {
    return this.#watch.report;
  }

  /** Does not wait for a hung disk. */
  leave(tenant: DiskTenant): void {
    this.#tenants.delete(tenant);
    if (this.#tenants.size > 0 || watches.get(this.#key) !== this) return;
    watches.delete(this.#key);
    this.#watch.stop();
  }
}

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
