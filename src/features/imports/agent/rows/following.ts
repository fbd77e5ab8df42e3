import { SerialQueue } from '../../../../base/core/serial-queue.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { Follower, type Read } from '../../../../base/changes/pipeline/follow.ts';
import type { Lsn } from '../../core/rows/snapshot.ts';
import type { FollowedSequences } from '../../engines/postgres/gate/sequences.ts';
import type { TargetLink } from '../../engines/postgres/rows/row-writer.ts';
import type { TargetTable } from '../../engines/postgres/rows/target-tables.ts';
import { ChangeApplier } from './change-applier.ts';
import type { RowsRun } from './rows-run.ts';
import type { Halt, RowChange, SourceChanges } from './source-changes.ts';

/** In ms. Shorter rounds would spend the cluster's time on commits. */
const shortestRoundMs = 40;

/** Takes snapshots for `Following.atOneMoment`. */
interface Moment {
  readonly ofSource: () => Promise<Halt['snapshot']>;
  /** Commits a transaction on the source. */
  readonly mark: () => Promise<Lsn>;
  readonly ofCluster: () => Promise<void>;
}

/** Applies the changes of the source to the cluster. */
export class Following {
  readonly #run: RowsRun;
  readonly #source: SourceChanges;
  readonly #follower: Follower<RowChange, never>;
  readonly #turns = new SerialQueue();

  constructor(run: RowsRun, source: SourceChanges, to: TargetLink, sequences: FollowedSequences) {
    this.#run = run;
    this.#source = source;
    this.#follower = new Follower(source, new ChangeApplier(to, run.progress, source, sequences), run.signal);
  }

  /** Ends only with an error. */
  async run(): Promise<never> {
    for (;;) {
      const begun = performance.now();
      await this.#turns.take(() => this.#round());
      const restMs = shortestRoundMs - (performance.now() - begun);
      if (restMs > 0 && this.#source.position.begun === null) await sleep(restMs, this.#run.signal);
    }
  }

  /**
   * Takes a snapshot of the source, and one of the cluster when it has exactly the changes that the first one sees.
   * @returns the tables for which this has not succeeded
   */
  atOneMoment({ ofSource, mark, ofCluster }: Moment): Promise<ReadonlySet<TargetTable>> {
    return this.#turns.take(async () => {
      await this.#passMark(await mark());
      const halt: Halt = { snapshot: await ofSource(), isHolding: true, late: new Set() };
      this.#source.halt = halt;
      // The snapshot does not see this transaction, so the halt comes at the latest there.
      const end = await mark();
      while ((await this.#round()) !== 'last');
      await ofCluster();
      halt.isHolding = false;
      await this.#passMark(end);
      this.#source.halt = null;
      return halt.late;
    });
  }

  /** Ends behind the mark, and between two transactions of the source. */
  async catchUp(mark: Lsn): Promise<void> {
    await this.#passMark(mark);
    while (this.#source.position.begun !== null) await this.#round();
  }

  async #passMark(mark: Lsn): Promise<void> {
    while (this.#source.position.lsn < mark) await this.#round();
  }

  async #round(): Promise<Read> {
    const { read } = await this.#follower.round();
    if (read !== 'nothing') this.#run.report({ error: null });
    return read;
  }
}
