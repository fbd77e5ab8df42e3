import type { StorageNode } from '../../../base/core/model.ts';
import type { RepairContext } from './repair-context.ts';
import type { ShardStep } from '../../catalog/shard-ledger.ts';

type Context = Pick<RepairContext, 'ledger' | 'shard' | 'logger' | 'onset'>;

/**
 * Records the steps of one failover in order. The failover continues during the writes; only the promotion
 * waits until all earlier steps are stored.
 */
export class FailOverLog {
  readonly #context: Context;
  readonly #old: StorageNode;
  readonly #signal: AbortSignal;
  readonly #task: string;
  #successor: StorageNode | undefined;
  #writing: Promise<void> = Promise.resolve();
  #isFirst = true;

  constructor(context: Context, old: StorageNode, signal: AbortSignal) {
    this.#context = context;
    this.#old = old;
    this.#signal = signal;
    this.#task = `${String(context.shard.id)}-${String(Date.now())}`;
  }

  chosen(successor: StorageNode): void {
    this.#successor = successor;
  }

  add(step: string, text: string): void {
    const { shard, logger } = this.#context;
    logger.info({ shard: shard.name, cluster: shard.clusterId, step }, text);
    const row = this.step(step, text);
    const writing = this.#writing.then(() => this.#context.ledger.addStep(row, this.#signal));
    // `written()` reports the error; here it must only not become an unhandled rejection.
    writing.catch(() => undefined);
    this.#writing = writing;
  }

  /** Builds a step that the caller stores in the same transaction as the change it describes. */
  step(step: string, text: string): ShardStep {
    const successor = this.#successor;
    const onset = this.#isFirst ? this.#context.onset : undefined;
    this.#isFirst = false;
    return {
      task: this.#task,
      step,
      text,
      old: this.#old,
      ...(successor && { successor }),
      ...(onset && { onset }),
    };
  }

  /**
   * Waits until all steps so far are stored.
   * @throws KlusterError when a step could not be stored, for example stale_epoch
   */
  async written(): Promise<void> {
    await this.#writing;
  }
}
