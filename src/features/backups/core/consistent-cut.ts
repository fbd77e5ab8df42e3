import type { BranchStep } from '../../../base/core/binary-log/branch-steps.ts';

/** A step of a transaction over several shards, found in the log of one shard. */
export interface LoggedStep extends BranchStep {
  readonly gtid: string;
  /** In µs since 1970, by the clock of the shard's primary. */
  readonly committedAt: number;
}

/** The last steps in the log of a shard before a certain time. */
export interface ShardTail {
  /** Number of the shard in the restored cluster. */
  readonly shard: number;
  /**
   * In µs since 1970. All branches that were prepared after this time and are in the log are among the steps.
   */
  readonly knownFrom: number;
  /** In the order of the log. */
  readonly steps: readonly LoggedStep[];
}

export interface CutInput {
  readonly tails: readonly ShardTail[];
  /** For each committed transaction, by name: the shards with its branches. */
  readonly decisions: ReadonlyMap<string, readonly number[]>;
  /** Transactions that were committed before the requested time. */
  readonly decided: ReadonlySet<string>;
}

export interface ConsistentCut {
  /**
   * For each shard, the first transaction that is not restored. Shards that are not listed restore
   * everything.
   */
  readonly ends: ReadonlyMap<number, LoggedStep>;
  /** Prepared branches at the cut that must be committed, as far as the logs show it. */
  readonly commits: readonly string[];
  readonly aborts: readonly string[];
}

/**
 * Finds the end of the log for each shard, so that each transaction over several shards is restored
 * completely or not at all. Shards have different clocks, and the last seconds of a log may be lost. So one
 * shard may have committed a transaction that another one has not prepared; the first shard then ends before
 * this transaction.
 */
export function consistentCut(input: CutInput): ConsistentCut {
  const { tails, decided } = input;
  const kept = new Map(tails.map((tail) => [tail, tail.steps.length]));
  const keptSteps = (): readonly (readonly [ShardTail, readonly LoggedStep[]])[] =>
    [...kept].map(([tail, count]) => [tail, tail.steps.slice(0, count)]);
  for (;;) {
    const steps = keptSteps();
    const broken = brokenTransactions(steps, input);
    const earlier = steps.flatMap(([tail, own]) => {
      const end = own.findIndex(({ step, name }) => step === 'commit' && broken.has(name));
      return end === -1 ? [] : [[tail, end] as const];
    });
    if (earlier.length > 0) {
      for (const [tail, end] of earlier) kept.set(tail, end);
      continue;
    }
    const ends = [...kept].flatMap(([{ shard, steps: all }, count]) => {
      const first = all[count];
      return first === undefined ? [] : [[shard, first] as const];
    });
    const committed = namesOf(steps, 'commit');
    const open = openBranches(steps);
    const isCommitted = (name: string): boolean =>
      committed.has(name) || (decided.has(name) && !broken.has(name));
    return {
      ends: new Map(ends),
      commits: open.filter(isCommitted),
      aborts: open.filter((name) => !isCommitted(name)),
    };
  }
}

/**
 * For logs with compressed transactions, whose prepares cannot be read: the committed transactions of which a shard shows
 * no step. This shard may have prepared such a transaction or not, so no cut is known to be right.
 * @param input its `decided` has only transactions that are later than `knownFrom` of all shards
 */
export function uncertainTransactions({ tails, decisions, decided }: CutInput): readonly string[] {
  const knownFrom = Math.max(...tails.map((tail) => tail.knownFrom));
  const commits = tails.flatMap(({ steps }) =>
    steps.filter(({ step, committedAt }) => step === 'commit' && committedAt >= knownFrom),
  );
  const seen = new Map(tails.map(({ shard, steps }) => [shard, new Set(steps.map(({ name }) => name))]));
  return [...new Set([...decided, ...commits.map(({ name }) => name)])].filter((name) =>
    // Without a decision, any shard may have a branch.
    (decisions.get(name) ?? [...seen.keys()]).some((shard) => seen.get(shard)?.has(name) === false),
  );
}

/** What the log of a shard has up to the requested time, and for a while after it. */
export interface LogAhead {
  readonly shard: number;
  /** The transactions with a step in it. */
  readonly names: ReadonlySet<string>;
  /** In µs since 1970. It has every step of the transactions that another shard has prepared before this time. */
  readonly completeUntil: number;
}

/**
 * The decisions without the shards on which a transaction has changed no row, as with an UPDATE that finds none. MySQL does not
 * log such a branch, so it looks like one that was lost, unless the log is known to be complete.
 */
export function withoutEmptyBranches(
  { tails, decisions }: Pick<CutInput, 'tails' | 'decisions'>,
  logs: readonly LogAhead[],
): CutInput['decisions'] {
  const times = new Map<string, number>();
  for (const { name, committedAt } of tails.flatMap(({ steps }) => steps))
    times.set(name, Math.min(committedAt, times.get(name) ?? committedAt));
  const isEmpty = (name: string, shard: number): boolean => {
    const log = logs.find((one) => one.shard === shard);
    return log !== undefined && !log.names.has(name) && (times.get(name) ?? Infinity) <= log.completeUntil;
  };
  return new Map(
    [...decisions].map(([name, shards]) => [name, shards.filter((shard) => !isEmpty(name, shard))]),
  );
}

/**
 * Adds the committed transactions whose decisions were deleted, as happens to the last ones of a quiet cluster. They lack no
 * branch, because a decision stays until all shards have ended and archived its transaction.
 * @param until in µs since 1970; a later commit without a decision shows that the logs of the metadata end early
 */
export function withForgotten(
  { tails, decisions }: Pick<CutInput, 'tails' | 'decisions'>,
  until: number,
): CutInput['decisions'] {
  const old = tails.flatMap(({ steps }) =>
    steps.filter(({ step, committedAt }) => step === 'commit' && committedAt <= until),
  );
  return new Map([...old.map(({ name }): [string, readonly number[]] => [name, []]), ...decisions]);
}

type KeptSteps = readonly (readonly [ShardTail, readonly LoggedStep[]])[];

function namesOf(kept: KeptSteps, wanted: LoggedStep['step']): ReadonlySet<string> {
  return new Set(
    kept.flatMap(([, steps]) => steps.filter(({ step }) => step === wanted).map(({ name }) => name)),
  );
}

/** Transactions that are missing on one of their shards, and those whose decision is unknown. */
function brokenTransactions(kept: KeptSteps, { decisions }: CutInput): ReadonlySet<string> {
  const known = new Map(
    kept.map(([{ shard, knownFrom }, steps]) => [
      shard,
      { names: new Set(steps.map(({ name }) => name)), knownFrom },
    ]),
  );
  const preparedAt = new Map<string, number>();
  for (const [, steps] of kept)
    for (const { step, name, committedAt } of steps)
      if (step === 'prepare')
        preparedAt.set(name, Math.min(committedAt, preparedAt.get(name) ?? committedAt));
  const broken = [...preparedAt].filter(([name, at]) => {
    const shards = decisions.get(name);
    if (shards === undefined) return true;
    return shards.some((shard) => {
      const found = known.get(shard);
      return found !== undefined && at >= found.knownFrom && !found.names.has(name);
    });
  });
  return new Set(broken.map(([name]) => name));
}

/** Branches that are prepared but not ended. */
function openBranches(kept: KeptSteps): readonly string[] {
  const open = kept.flatMap(([, steps]) => {
    const left = new Set<string>();
    for (const { step, name } of steps) {
      if (step === 'prepare') left.add(name);
      else left.delete(name);
    }
    return [...left];
  });
  return [...new Set(open)];
}
