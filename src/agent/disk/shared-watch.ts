import { join } from 'node:path';
import type { DiskReport } from '../../core/agent-protocol.ts';
import type { EngineUser } from '../../engines/installation/installation.ts';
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
export class SharedWatch {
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
