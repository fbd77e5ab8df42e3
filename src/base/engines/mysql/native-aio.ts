import { readFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { hasCode } from '../../core/errors/has-code.ts';

/** Asynchronous I/O requests of the whole machine: `fs.aio-nr` and `fs.aio-max-nr`. */
export interface AioRequests {
  readonly used: number;
  readonly limit: number;
}

/** InnoDB reserves 256 requests for each of its threads: for reading (by default half of the cores), writing, and others. */
const requestsPerServer = 256 * (Math.max(4, Math.ceil(availableParallelism() / 2)) + 4 + 2);
/** The rest stays free for the temporary servers of backups, and for other programs. */
const usableShare = 0.75;
/** In ms; a server reserves its requests within this time after its start. */
const startingMs = 30_000;

/**
 * A server does not start if the kernel refuses its requests, which happens at about 30 servers with the default limit.
 * Further servers use InnoDB's own threads instead (`innodb_use_native_aio`).
 */
export class AioBudget {
  /** Times of recent starts, whose requests the kernel may not count yet. */
  #starts: readonly number[] = [];

  /** Whether a server that starts now may use the kernel's asynchronous I/O. */
  take({ used, limit }: AioRequests, now: number): boolean {
    this.#starts = this.#starts.filter((start) => now - start < startingMs);
    if (used + (this.#starts.length + 1) * requestsPerServer > limit * usableShare) return false;
    this.#starts = [...this.#starts, now];
    return true;
  }
}

const ofMachine = new AioBudget();

const kernelNumber = async (name: string): Promise<number> =>
  Number(await readFile(`/proc/sys/fs/${name}`, 'utf8'));

/** Called once before each start of a server. */
export async function takeNativeAio(): Promise<boolean> {
  try {
    const requests = { used: await kernelNumber('aio-nr'), limit: await kernelNumber('aio-max-nr') };
    return ofMachine.take(requests, performance.now());
  } catch (error) {
    // Some containers hide these files. MySQL then tests the kernel itself.
    if (hasCode(error, 'ENOENT') || hasCode(error, 'EACCES')) return true;
    throw error;
  }
}
