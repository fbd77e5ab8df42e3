import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { colonAddress, type HostPort } from '../../../src/base/core/model.ts';
import { readChannel } from '../../../src/base/engines/mysql/replication/channel.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { readSemiSync } from '../../../src/base/engines/mysql/replication/semi-sync.ts';
import { numberOf, type SqlAddress, type SqlSession } from '../../../src/base/engines/sql.ts';
import type { Timeline } from './timeline.ts';

/** The state of one node at one moment. */
export interface WriterSample {
  readonly at: HostPort;
  readonly writable: boolean;
  /** Number of acknowledgements that its commits wait for; 0: none. */
  readonly acknowledgements: number;
  /** The server from which it currently receives, and whose commits it acknowledges. */
  readonly receivesFrom: HostPort | null;
}

/**
 * The nodes that could report a successful commit to a client now. Such a node accepts writes, and if its
 * commits need k acknowledgements, at least k replicas receive from it. An old primary that accepts writes,
 * but has no replicas, does not count, because its commits wait forever.
 */
export function acknowledgers(samples: readonly WriterSample[]): readonly HostPort[] {
  const receivers = (at: HostPort): number =>
    samples.filter(
      ({ receivesFrom }) => receivesFrom !== null && colonAddress(receivesFrom) === colonAddress(at),
    ).length;
  return samples
    .filter(({ at, writable, acknowledgements }) => writable && receivers(at) >= acknowledgements)
    .map(({ at }) => at);
}

const intervalMs = 100;
const timeouts = { connectTimeoutMs: 500, statementTimeoutMs: 500 };

/**
 * On a node that is being created, only super_read_only is off: accounts of the manager can write, but no
 * others.
 */
async function isOpenToApplications(session: SqlSession): Promise<boolean> {
  const [row] = await session.query('SELECT @@GLOBAL.read_only AS closed');
  return row !== undefined && numberOf(row, 'closed') === 0;
}

async function sample(address: SqlAddress): Promise<readonly WriterSample[]> {
  const { hostaddr, port } = address;
  try {
    return await withMysql({ ...address, ...timeouts }, AbortSignal.timeout(800), async (session) => {
      const channel = await readChannel(session);
      const semiSync = await readSemiSync(session);
      return [
        {
          at: { hostaddr, port },
          writable: await isOpenToApplications(session),
          acknowledgements: semiSync.enabled ? semiSync.waitForReplicaCount : 0,
          receivesFrom: channel?.receiverRunning === true ? channel.source : null,
        },
      ];
    });
  } catch (error) {
    // The node is down, hangs, or is cut off. The next round asks it again.
    if (error instanceof Error) return [];
    throw error;
  }
}

/** Checks every node of a shard over its own connections, and records each moment with two such nodes. */
export class WriterWatch {
  readonly violations: string[] = [];
  readonly #nodes: readonly SqlAddress[];
  readonly #timeline: Timeline;
  #stopped = false;
  #running: Promise<void> = Promise.resolve();
  #rounds = 0;

  constructor(nodes: readonly SqlAddress[], timeline: Timeline) {
    this.#nodes = nodes;
    this.#timeline = timeline;
  }

  get rounds(): number {
    return this.#rounds;
  }

  start(): void {
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    let last = '';
    while (!this.#stopped) {
      try {
        const found = await this.#round();
        if (found.length > 1) {
          // Nodes are not asked at exactly the same time. If the role has moved between two answers, this is
          // no violation, so a second round must confirm it.
          const again = await this.#round();
          const both = found.filter((at) => again.includes(at));
          if (both.length > 1) this.#violated(both);
        }
        if (found.join(', ') !== last)
          this.#timeline.note(`able to acknowledge: ${found.join(', ') || 'nobody'}`);
        last = found.join(', ');
      } catch (error) {
        this.#timeline.note(`the watcher could not look: ${errorText(error)}`);
      }
      await sleep(intervalMs);
    }
  }

  async #round(): Promise<readonly string[]> {
    const samples = (await Promise.all(this.#nodes.map(sample))).flat();
    this.#rounds += 1;
    return acknowledgers(samples).map(colonAddress);
  }

  #violated(nodes: readonly string[]): void {
    const text = `TWO NODES COULD ACKNOWLEDGE WRITES: ${nodes.join(' and ')}`;
    this.violations.push(text);
    this.#timeline.note(text);
  }
}
