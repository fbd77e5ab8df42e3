import { roundsOf, shown, type Result } from '../page/result.ts';
import { median, percentile, rounded } from '../support/statistics.ts';

/** Results of the two clients in one round. */
export interface Round {
  readonly scenario: string;
  readonly round: number;
  /**
   * In ms; time without an acknowledged write, for the client of the compute node and for the direct client.
   */
  readonly compute: number | null;
  readonly direct: number;
  /** The same for a client of a proxy. */
  readonly proxy: number | null;
  /** Number of acknowledged rows that were missing afterwards. */
  readonly lost: number;
  /** Number of sessions with the compute node in which a statement got no answer. */
  readonly hung: number;
  /** Number of sessions that the compute node has closed. */
  readonly broken: number;
  /** Number of failed statements in sessions with the compute node. */
  readonly failed: number;
  /** Load of the machine in the last minute. */
  readonly load: number;
}

const toleratedFailures = 2;

/**
 * Collects the rounds. Each is printed as a line of JSON at its end, so that an interrupted run has results
 * too.
 */
export class Figures {
  readonly #rounds: Round[] = [];
  readonly #unfinished: string[] = [];
  #lostInTheEnd = 0;

  add(round: Round): void {
    this.#rounds.push(round);
    console.log(JSON.stringify({ bench: 'failover', ...round }));
  }

  /**
   * Records a round without results.
   * @throws the error, if there are too many of them
   */
  addUnfinished(scenario: string, error: unknown): void {
    console.error(`${scenario}: a round could not be measured:`, error);
    this.#unfinished.push(scenario);
    if (this.#unfinished.length > toleratedFailures) throw error;
  }

  /** Records acknowledged rows of all rounds that are missing at the end. */
  addLostInTheEnd(rows: number): void {
    this.#lostInTheEnd += rows;
  }

  /** Prints percentiles for each scenario; the last line has the same data as JSON. */
  report(): void {
    const names = [...new Set(this.#rounds.map(({ scenario }) => scenario))];
    const table = Object.fromEntries(names.flatMap((name) => this.#rowsOf(name)));
    console.log('write outage in milliseconds; lost: acknowledged rows that are gone');
    console.table(table);
    const ending = { lostInTheEnd: this.#lostInTheEnd, unfinished: this.#unfinished };
    console.log(JSON.stringify({ bench: 'failover', figures: table, ...ending }));
  }

  result(): Result {
    const names = [...new Set(this.#rounds.map(({ scenario }) => scenario))];
    // A plain group has no compute node.
    const outages = (name: string): readonly number[] =>
      this.#rounds
        .filter(({ scenario }) => scenario === name)
        .map(({ compute, direct }) => compute ?? direct);
    const lostInRounds = this.#rounds.reduce((total, { lost }) => total + lost, 0);
    const lost = `${shown(Math.max(lostInRounds, this.#lostInTheEnd))} acknowledged writes lost`;
    const failed = this.#unfinished.map((name) => ` A round of "${name}" did not end.`).join('');
    const rounds = Math.max(...this.#rounds.map(({ round }) => round));
    const killed = names.find((name) => name.endsWith('kill -9')) ?? '';
    return {
      table: [
        ['outage, ms', 'median', 'highest'],
        ...names.map((name) => [name, shown(median(outages(name))), shown(percentile(outages(name), 100))]),
      ],
      method: `${roundsOf(rounds)}; ${lost}.${failed}`,
      headline: `writes wait ${shown(median(outages(killed)))} ms after the primary is killed; ${lost}`,
    };
  }

  #rowsOf(name: string) {
    const rounds = this.#rounds.filter(({ scenario }) => scenario === name);
    const sum = (count: (round: Round) => number): number =>
      rounds.reduce((total, round) => total + count(round), 0);
    const lost = sum((round) => round.lost);
    const direct = { ...summary(rounds.map((round) => round.direct)), lost };
    const measured = rounds.flatMap(({ compute }) => (compute === null ? [] : [compute]));
    if (measured.length === 0) return [[`${name}, directly`, direct] as const];
    const proxied = rounds.flatMap(({ proxy }) => (proxy === null ? [] : [proxy]));
    /** How much longer than the shard itself was closed: what the proxy adds. */
    const added = rounds.flatMap(({ proxy, direct: shard }) => (proxy === null ? [] : [proxy - shard]));
    const sessions = {
      hung: sum(({ hung }) => hung),
      broken: sum(({ broken }) => broken),
      failed: sum(({ failed }) => failed),
    };
    return [
      [`${name}, through a compute node`, { ...summary(measured), lost, ...sessions }] as const,
      [`${name}, through a proxy`, { ...summary(proxied), lost }] as const,
      [`${name}, added by the proxy`, summary(added)] as const,
      [`${name}, directly`, direct] as const,
    ];
  }
}

export function summary(milliseconds: readonly number[]) {
  const at = (percent: number): number => rounded(percentile(milliseconds, percent), 0);
  return { rounds: milliseconds.length, p50: at(50), p95: at(95), max: at(100) };
}
