import type { StorageNodeId } from '../../../base/core/ids.ts';
import type { StorageNode } from '../../../base/core/model.ts';

export interface NodeSilence {
  /** Failed checks in a row. */
  readonly misses: number;
  /** Milliseconds since the start of the first failed check; 0 if the last one succeeded. */
  readonly silentMs: number;
}

/** A machine that was probably lost before these checks began: its manager has ceased to lead. */
export interface LostMachine {
  readonly hostaddr: string;
  /** On the clock of `performance.now()`. */
  readonly silentSince: number;
}

type Asked = Pick<StorageNode, 'id' | 'hostaddr'>;

/** In ms; a node that falls silent later does so for another reason. */
const suspicionMs = 10_000;

/** Since when the machine at this address is silent, if it is the lost one; `now` is from `performance.now()`. */
export function silentSince(
  lost: LostMachine | undefined,
  hostaddr: string,
  now: number,
): number | undefined {
  return lost?.hostaddr === hostaddr && now - lost.silentSince <= suspicionMs ? lost.silentSince : undefined;
}

/** Enough quick checks to last until the replicas of a lost primary notice the loss too. */
const quickChecks = 3;

interface Misses {
  readonly since: number;
  readonly misses: number;
}

/** Records since when a check has failed for each node of a shard. */
export class Silences {
  readonly #silent = new Map<StorageNodeId, Misses>();
  /** The start of the last successful check. */
  readonly #answeredAt = new Map<StorageNodeId, number>();
  #lost: LostMachine | undefined;

  constructor(lost?: LostMachine) {
    this.#lost = lost;
  }

  /**
   * Whether the machine of the node was probably lost a moment ago, so that a check need not wait long.
   * @param unheardSince the time of the last message of its agent, if the agent has missed its heartbeats
   */
  isSuspected(node: Asked, unheardSince?: number): boolean {
    const misses = this.#silent.get(node.id)?.misses ?? 0;
    return misses < quickChecks && this.#suspicion(node, performance.now(), unheardSince) !== undefined;
  }

  /** Adds the result of a check that started at `lookedAt` (performance.now()). */
  note(node: Asked, answered: boolean, lookedAt: number, unheardSince?: number): NodeSilence {
    if (answered) {
      this.#silent.delete(node.id);
      this.#answeredAt.set(node.id, lookedAt);
      if (this.#lost?.hostaddr === node.hostaddr) this.#lost = undefined;
      return { misses: 0, silentMs: 0 };
    }
    const before = this.#silent.get(node.id) ??
      this.#suspicion(node, lookedAt, unheardSince) ?? { since: lookedAt, misses: 0 };
    const now = { since: before.since, misses: before.misses + 1 };
    this.#silent.set(node.id, now);
    return { misses: now.misses, silentMs: performance.now() - now.since };
  }

  /**
   * The silence of the manager on the same machine counts as the first failed check, because most managers agree on it.
   * The silence of the agent counts only as time: this manager itself may have been paused.
   */
  #suspicion({ id, hostaddr }: Asked, now: number, unheardSince: number | undefined): Misses | undefined {
    const since = silentSince(this.#lost, hostaddr, now);
    if (since !== undefined) return { since, misses: 1 };
    if (unheardSince === undefined || now - unheardSince > suspicionMs) return undefined;
    const hasOutlivedAgent = (this.#answeredAt.get(id) ?? -Infinity) > unheardSince;
    return hasOutlivedAgent ? undefined : { since: unheardSince, misses: 0 };
  }
}

/** Records since when a condition has been true without interruption. */
export class Since {
  #since: number | null = null;

  /**
   * Adds the result of a check that started at `lookedAt` (performance.now()).
   * @returns for how many milliseconds the condition has been true; 0 if it is false
   */
  note(holds: boolean, lookedAt: number): number {
    if (!holds) {
      this.#since = null;
      return 0;
    }
    this.#since ??= lookedAt;
    return performance.now() - this.#since;
  }
}
