import { setTimeout as sleep } from 'node:timers/promises';
import type { Figures } from '../support/targets.ts';
import { meanwhile } from './meanwhile.ts';
import { imageProcessesOf, readProcess } from './processes.ts';

const intervalMs = 100;

/** Without the program itself, which all processes of Node.js share. */
export async function ownMib(pid: number): Promise<number> {
  const status = await readProcess(pid, 'status');
  return Number(/^RssAnon:\s+(\d+) kB$/m.exec(status)?.[1] ?? 0) / 1024;
}

/** In MiB, of a manager or an agent. */
interface Peak {
  own: number;
  /** Together with its image processes. */
  withImages: number;
}

const none = (): Peak => ({ own: 0, withImages: 0 });

/**
 * Compares the highest memory during transfers with the highest memory without. Single moments say little: the heap of
 * Node.js shrinks by 40 MiB when a process is idle, and grows again with any work.
 */
export class TransferMemory {
  readonly #processes: readonly { readonly pid: number; readonly without: Peak; readonly during: Peak }[];

  /** @param pids the manager, then the agents */
  constructor(pids: readonly number[]) {
    this.#processes = pids.map((pid) => ({ pid, without: none(), during: none() }));
  }

  /** Watches the processes while `work` runs. */
  async watch<T>(transfer: 'without' | 'during', work: () => Promise<T>): Promise<T> {
    return meanwhile(work, async () => {
      for (const { pid, [transfer]: peak } of this.#processes) {
        const own = await ownMib(pid);
        const images = await Promise.all((await imageProcessesOf(pid)).map(ownMib));
        peak.own = Math.max(peak.own, own);
        peak.withImages = Math.max(
          peak.withImages,
          images.reduce((sum, one) => sum + one, own),
        );
      }
      await sleep(intervalMs);
    });
  }

  /** In MiB, for all transfers so far. The manager also counts as the agent of its metadata server. */
  get figures(): Figures {
    const [manager] = this.#processes;
    const agents = this.#processes.map(({ without, during }) => during.withImages - without.own);
    const { without = none(), during = none() } = manager ?? {};
    return {
      'manager without transfers, MiB': without.own,
      'manager grows, MiB': during.own - without.own,
      'agent with its image process, MiB': Math.max(...this.#processes.map((one) => one.during.withImages)),
      'agent with its image process grows, MiB': Math.max(...agents),
    };
  }
}
