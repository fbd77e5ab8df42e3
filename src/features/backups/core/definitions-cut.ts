/**
 * Whether the shards of a restore fit its definitions, without comparing the clocks of different servers. Each piece of DDL on a
 * shard lies between two commits of the metadata server (`compute/src/definitions/log/ddl_work.h`), and so does the last work of a
 * move. A restore that has this piece must have the first commit, and one that has the second commit must have the piece.
 * All times are in µs since 1970, each by the clock of the server that has logged it.
 */

/** The life of an intent in the logs of the metadata server. */
export interface LoggedIntent {
  readonly token: string;
  readonly shard: number;
  /** The table that it concerns, for messages. */
  readonly subject: string;
  readonly mark: string | null;
  readonly undo: string | null;
  readonly atCommit: string | null;
  /** -Infinity: before the logs that were read. */
  readonly stored: number;
  /** Of its transaction. Infinity: not in these logs, like `forgotten`. */
  readonly committed: number;
  readonly forgotten: number;
}

/** A move whose entry is in the DDL log. */
export interface LoggedSwitch {
  readonly job: number;
  readonly source: number;
  readonly target: number;
  readonly committed: number;
  /** The name of the table with which the copies get their changes. */
  readonly position: string;
  /** Parts of statements: the copies get their names, the position is dropped, an old table is dropped. */
  readonly texts: { readonly naming: string; readonly ending: string; readonly dropping: string };
}

export interface DefinitionHistory {
  readonly intents: readonly LoggedIntent[];
  readonly switches: readonly LoggedSwitch[];
  /** The last commit of the metadata that was read. */
  readonly end: number;
  /** Of the entries and intents at the restored time. */
  readonly tokens: ReadonlySet<string>;
}

export interface ShardWork {
  readonly at: number;
  /** Whether the restore of the shard ends before it, whatever the time. */
  readonly isCutOff: boolean;
  /** DDL; empty for rows that a move has copied. */
  readonly text: string;
  /** For such rows: the position table of this move. */
  readonly position?: string;
  /** Whether it concerns copies or old tables of moves. They have the comments, and so the marks, of their originals. */
  readonly isOfMove: boolean;
}

export interface ShardHistory {
  readonly shard: number;
  /** In the order of the log. */
  readonly work: readonly ShardWork[];
  /** The logs were read from here on. */
  readonly from: number;
  /** Its last commit that was read. */
  readonly end: number;
  /** Work after this time is lost if `work` lacks it. Infinity if the logs are known to be complete. */
  readonly knownFrom: number;
}

/** Work on a shard, with the commits of the metadata before and after it. */
export interface Bracket {
  readonly shard: number;
  readonly subject: string;
  /** The earliest restored time that includes the work; Infinity: none. */
  readonly at: number;
  readonly after: number;
  readonly before: number;
}

/**
 * An ALTER TABLE names its own mark in a comment of the statement; its undo also names the former mark of the table. The copy of a
 * template's table has the mark of its original before its own, and the defaults of a new table may contain any text.
 */
function markIn(text: string): string | undefined {
  const named = /\/\* (kluster \d+\.\d+) \*\//.exec(text);
  const written = [...text.matchAll(/'(kluster \d+\.\d+)'/g)].at(-1);
  return (text.startsWith('CREATE TABLE ') ? (written ?? named) : (named ?? written))?.[1];
}
/** The manager also drops accounts, triggers and its own tables, without an intent. */
const dropsData = (text: string): boolean =>
  /^DROP (?:TABLE|DATABASE) IF EXISTS `(?!kunlun_sysdb`|mysql_innodb_cluster_metadata`)/.test(text);
const tokenOf = (mark: string): string => mark.slice('kluster '.length, mark.indexOf('.'));
/** The statement before the real change of a table. */
const onlyMarks = (text: string, mark: string): boolean => text.includes(`${mark} */ COMMENT '${mark}'`);

const restoredAt = ({ at, isCutOff }: ShardWork): number => (isCutOff ? Infinity : at);
const endOf = ({ committed, forgotten }: LoggedIntent): number => Math.min(committed, forgotten);
/** A rollback to a savepoint forgets intents before the commit. */
const isCommitted = ({ committed, forgotten }: LoggedIntent): boolean =>
  committed < Infinity && committed <= forgotten;

export function bracketsOf(history: DefinitionHistory, shard: ShardHistory): readonly Bracket[] {
  const intents = history.intents.filter((intent) => intent.shard === shard.shard);
  // Intents can share a mark. Its statements follow the first one, which is found last if it is older than the logs.
  const older = intents.filter(({ stored }) => stored === -Infinity);
  const byMark = new Map([...intents.toReversed(), ...older].map((intent) => [intent.mark, intent]));
  const statements = shard.work
    .filter(({ isOfMove }) => !isOfMove)
    .map((one): Statement => {
      const mark = markIn(one.text);
      return { ...one, mark, intent: mark === undefined ? undefined : byMark.get(mark) };
    });
  const closing = closingWork(intents, statements, { from: shard.from, end: history.end });
  const unexplained = statements.filter((one) => one.intent === undefined && !closing.has(one));
  const found = [
    ...ofMarks([...byMark.values()], statements, shard.knownFrom),
    ...closing.values(),
    ...afterMetadata(history, intents, unexplained),
    ...history.switches
      .filter(({ committed }) => committed >= shard.from)
      .flatMap((move) => ofSwitch(move, shard)),
  ];
  return found.map((bracket) => ({ ...bracket, shard: shard.shard }));
}

type Found = Omit<Bracket, 'shard'>;

interface Statement extends ShardWork {
  readonly mark: string | undefined;
  /** The one with this mark. */
  readonly intent: LoggedIntent | undefined;
}

function ofMarks(
  intents: readonly LoggedIntent[],
  statements: readonly Statement[],
  knownFrom: number,
): readonly Found[] {
  const found: Found[] = [];
  const executed = new Set<LoggedIntent>();
  for (const statement of statements) {
    const { intent, text, mark = '' } = statement;
    if (intent === undefined) continue;
    if (!onlyMarks(text, mark)) executed.add(intent);
    const { subject, stored } = intent;
    found.push({ subject, at: restoredAt(statement), after: stored, before: endOf(intent) });
  }
  for (const intent of intents) {
    const { subject, mark, undo, stored, committed } = intent;
    if (mark !== null && undo !== null && isCommitted(intent) && stored > knownFrom && !executed.has(intent))
      found.push({ subject, at: Infinity, after: stored, before: committed });
  }
  return found;
}

/** Deferred work, and the undo of a creation or renaming. It has no mark, and a name may be used again and again. */
function closingWork(
  intents: readonly LoggedIntent[],
  statements: readonly Statement[],
  { from, end }: { readonly from: number; readonly end: number },
): ReadonlyMap<Statement, Found> {
  const found = new Map<Statement, Found>();
  // The last one first, because the work of an earlier one may be in the image.
  for (const intent of intents.toReversed()) {
    const { subject, committed, forgotten, stored } = intent;
    const isUndone = forgotten < Infinity && !isCommitted(intent);
    const text = isUndone ? intent.undo : intent.atCommit;
    if (text === null || forgotten < from) continue;
    // An earlier table of this name was dropped before this one was created.
    const begun = committed < Infinity ? committed : stored;
    const first = statements.findLastIndex(({ intent: own, mark, at }) =>
      isUndone ? own === intent : mark !== undefined && (own === undefined ? at : endOf(own)) <= begun,
    );
    if (isUndone && first === -1) continue;
    const same = statements.filter((one, at) => at > first && !found.has(one) && one.text.startsWith(text));
    const after = isUndone ? stored : committed;
    // The same text may be the work of others. An open transaction has done none, unless the logs lack its commit.
    const done =
      after === Infinity
        ? same.find(({ at }) => at > end)
        : (same.find(({ at }) => after <= at && at <= forgotten) ?? same[0]);
    if (done !== undefined) found.set(done, { subject, at: restoredAt(done), after, before: forgotten });
  }
  return found;
}

/** If the logs of the metadata end early, they lack the intents too. */
function afterMetadata(
  { end, tokens }: DefinitionHistory,
  intents: readonly LoggedIntent[],
  statements: readonly Statement[],
): readonly Found[] {
  const mayUndo = intents.some(({ forgotten, undo }) => undo !== null && forgotten === Infinity);
  const needsIntent = ({ mark, text }: Statement): boolean =>
    mark === undefined ? !mayUndo && dropsData(text) : !tokens.has(tokenOf(mark));
  return statements
    .filter((one) => one.at > end && needsIntent(one))
    .map((one) => ({ subject: 'a table', at: restoredAt(one), after: Infinity, before: Infinity }));
}

function ofSwitch(move: LoggedSwitch, { shard, work, end, knownFrom }: ShardHistory): readonly Found[] {
  const { committed, position, texts } = move;
  const subject = `the tables that job ${String(move.job)} has moved`;
  if (shard === move.source)
    return work
      .filter(({ text }) => text.startsWith(texts.dropping))
      .map((one) => ({ subject, at: restoredAt(one), after: committed, before: Infinity }));
  if (shard !== move.target) return [];
  // A move that begins again drops its position too.
  const copied = work.findLastIndex((one) => one.position === position);
  const ending = work.findIndex(({ text }, at) => at > copied && text.startsWith(texts.ending));
  // After the switch, TRUNCATE and other DDL give tables this name too.
  const times = (ending === -1 ? work : work.slice(0, ending))
    .filter((one) => one.position === position || (one.isOfMove && one.text.includes(texts.naming)))
    .map(restoredAt);
  // The new shard is not idle after a switch, because the move drops its position.
  const isLost = ending === -1 && committed > knownFrom && end < committed;
  const last = isLost ? Infinity : times.at(-1);
  return last === undefined ? [] : [{ subject, at: last, after: -Infinity, before: committed }];
}

export interface Misfit {
  readonly bracket: Bracket;
  /** The latest earlier time at which everything fits. */
  readonly fitsAt: number;
}

/** Null if the shards fit the definitions at this time. */
export function misfitAt(brackets: readonly Bracket[], until: number): Misfit | null {
  const brokenAt = (time: number): Bracket | undefined =>
    brackets.find(({ at, after, before }) => (at <= time ? after > time : before <= time));
  const bracket = brokenAt(until);
  if (bracket === undefined) return null;
  let fitsAt = until;
  for (let next: Bracket | undefined = bracket; next !== undefined; next = brokenAt(fitsAt))
    fitsAt = Math.min(next.at, next.before) - 1;
  return { bracket, fitsAt };
}
