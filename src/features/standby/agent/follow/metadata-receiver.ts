import { readMetadataLog, type MetadataPosition, type MetadataTransaction } from '../../core/metadata-log.ts';
import type { Peer } from '../../../../base/core/pairs/peer.ts';
import type { SharedState } from '../../engines/mysql/position.ts';
import { frameKinds } from './frames.ts';
import { Receiver, slowCycleMs, type Reception } from './receiver.ts';

/** Receives the metadata log from the manager of the primary cluster. */
export class MetadataReceiver extends Receiver {
  readonly #peer: Peer;
  readonly #id: string;
  #position: MetadataPosition;
  /** `knownAt` of the last transaction. */
  #last: number;

  /** @param applied names this spool */
  constructor(reception: Reception, peer: Peer, applied: SharedState) {
    super(reception);
    const { tail, mark, last } = reception.spool;
    const newest = tail.at(-1) ?? mark;
    const isAhead = newest !== null && newest.kind !== 'transaction' && newest.knownAt > applied.through;
    this.#peer = peer;
    this.#id = applied.spool;
    this.#position = (isAhead ? newest.position : undefined) ?? applied.metadata;
    this.#last = tail.findLast(({ kind }) => kind === 'metadata')?.knownAt ?? Number(last?.before ?? 0);
  }

  protected async receive(signal: AbortSignal): Promise<never> {
    const { site } = this.reception;
    // Its answer shows the clock of the metadata server.
    while (!site.hasAnswered) await site.bell.after(site.bell.rings, slowCycleMs, signal);
    for (;;) {
      const { cycles } = site;
      const hasMore = await this.#ask(signal);
      this.noteSuccess();
      await this.flush(signal);
      if (hasMore) continue;
      while (site.cycles === cycles) await site.bell.after(site.bell.rings, slowCycleMs, signal);
    }
  }

  async #ask(signal: AbortSignal): Promise<boolean> {
    const { spool, clocks, clock, site } = this.reception;
    const askedAt = clocks.now();
    const batch = await this.#peer.call(readMetadataLog, { from: this.#position }, signal);
    if (spool.needsSegment)
      await spool.begin({ id: this.#id, begunAt: askedAt, before: String(this.#last), format: '' });
    for (const transaction of batch.transactions) this.#add(transaction);
    if (batch.transactions.length > 0) site.noteTraffic();
    const { position, hasMore, completeUntil } = batch;
    spool.addItem({
      kind: 'mark',
      ...this.#times(completeUntil),
      askedAt: hasMore ? 0 : askedAt,
      offset: clock.offset,
      position,
    });
    this.#position = position;
    return hasMore;
  }

  #times(time: number): { readonly at: number; readonly knownAt: number } {
    const { clocks, clock } = this.reception;
    const knownAt = clocks.now();
    return { at: time === 0 ? 0 : Math.min(time - clock.offset, knownAt), knownAt };
  }

  #add(transaction: MetadataTransaction): void {
    const { spool } = this.reception;
    const { committedAt, commits, endsRound, changes, position } = transaction;
    const from = spool.place;
    spool.addData(frameKinds.changes, Buffer.from(JSON.stringify(transaction)));
    const times = this.#times(committedAt);
    // Applications take values of sequences all the time, and a promotion moves the sequences beyond all that have arrived.
    const isOrdered = changes.length === 0 || changes.some(({ kind }) => kind !== 'sequence');
    spool.addItem({
      kind: 'metadata',
      ...times,
      from,
      to: spool.place,
      commits,
      endsRound,
      isOrdered,
      position,
    });
    this.#last = times.knownAt;
  }
}
