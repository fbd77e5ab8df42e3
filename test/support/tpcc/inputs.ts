import { Drawing } from '../random-numbers.ts';
import { lastNamesOf, syllables } from './load.ts';
import { districts, upTo, type TpccSize } from './schema.ts';

/** Of 100 transactions (clause 5.2.3). */
const mix = { newOrder: 45, payment: 43, orderStatus: 4, delivery: 4, stockLevel: 4 } as const;
export type TransactionKind = keyof typeof mix;
const kinds: readonly TransactionKind[] = ['newOrder', 'payment', 'orderStatus', 'delivery', 'stockLevel'];

export interface OrderLine {
  readonly item: number;
  /** The warehouse that supplies it. */
  readonly supplier: number;
  readonly quantity: number;
}

/** What the user of a terminal enters (clauses 2.4.1 to 2.8.1). */
export class Inputs extends Drawing {
  readonly warehouse: number;
  readonly #size: TpccSize;
  #deck: TransactionKind[] = [];

  constructor(size: TpccSize, terminal: number) {
    super(terminal);
    this.#size = size;
    this.warehouse = 1 + (terminal % size.warehouses);
  }

  between(low: number, high: number): number {
    return low + Math.floor(this.random() * (high - low + 1));
  }

  /** From a deck of cards, which keeps the mix also in short runs (clause 5.2.4.2). */
  kind(): TransactionKind {
    if (this.#deck.length === 0) this.#deck = kinds.flatMap((kind) => upTo(mix[kind]).map(() => kind));
    const kind = this.pick(this.#deck);
    this.#deck.splice(this.#deck.indexOf(kind), 1);
    return kind;
  }

  district(): number {
    return this.between(1, districts);
  }

  customerId(): number {
    return 1 + this.#skewed(1023, this.#size.customers);
  }

  /** A last name, or an id. */
  customer(): string | number {
    if (!this.maybe(0.6)) return this.customerId();
    const number = this.#skewed(255, lastNamesOf(this.#size));
    return [100, 10, 1].map((unit) => syllables[Math.floor(number / unit) % 10]).join('');
  }

  /** With this probability not the terminal's own. */
  someWarehouse(remote: number): number {
    const others = upTo(this.#size.warehouses).filter((other) => other !== this.warehouse);
    return others.length > 0 && this.maybe(remote) ? this.pick(others) : this.warehouse;
  }

  /** Sorted, so that orders lock the stock without deadlocks. One order in 100 ends with an item that does not exist. */
  lines(remote: number): readonly OrderLine[] {
    const lines = upTo(this.between(5, 15))
      .map(() => ({
        item: 1 + this.#skewed(8191, this.#size.items),
        supplier: this.someWarehouse(remote),
        quantity: this.between(1, 10),
      }))
      .toSorted((one, other) => one.supplier - other.supplier || one.item - other.item);
    const unknown = { item: this.#size.items + 1, supplier: this.warehouse, quantity: 1 };
    return this.maybe(0.01) ? [...lines.slice(1), unknown] : lines;
  }

  /** NURand of clause 2.1.6, from 0 to below `count`. */
  #skewed(mask: number, count: number): number {
    return ((this.between(0, mask) | this.between(0, count - 1)) + 42) % count;
  }
}
