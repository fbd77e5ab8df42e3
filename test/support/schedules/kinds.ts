import { distributesBy } from '../compute-engines.ts';
import type { Schedule } from './generator.ts';
import { cancel, waits, type Answer, type Event } from './side.ts';
import { hasDeadlock } from './stage.ts';

/** A whole schedule on the cluster alone. */
export interface End {
  readonly events: readonly Event[];
  readonly isSerial: boolean;
}

/** The first event in which the cluster differs. */
export interface Difference {
  readonly schedule: Schedule;
  readonly before: readonly Event[];
  readonly expected: Event;
  readonly found: Event;
  /** What follows `expected` on PostgreSQL. */
  readonly later: readonly Event[];
  /** If `needsSerialOrder`. */
  readonly end?: End;
}

/** A statement with another answer. */
interface Symptom extends Difference {
  readonly statement: string;
  readonly session: number;
  readonly postgres: Answer;
  readonly cluster: Answer;
  /** The events of its transaction, and of the open transactions of the other sessions. */
  readonly own: Transaction;
  readonly others: readonly Transaction[];
}

type Transaction = readonly { readonly text: string; readonly answer: string }[];

/** The statements of the session's present transaction, with their last answers on PostgreSQL. */
function transactionOf({ before, expected }: Difference, session: number): Transaction {
  let statements: { text: string; answer: string }[] = [];
  for (const event of [...before, expected]) {
    if (event.session === session && event.text !== cancel)
      statements.push({ text: event.text, answer: waits });
    const last = statements.at(-1);
    if (last === undefined) continue;
    last.answer = event.answers.get(session)?.text ?? last.answer;
    const isLast = /^(?:commit|rollback)$/.test(last.text) || !has(statements, /^begin/);
    if (isLast && last.answer !== waits && event !== expected) statements = [];
  }
  return statements;
}

const has = (transaction: Transaction, pattern: RegExp): boolean =>
  transaction.some(({ text }) => pattern.test(text));
const isSerializable = (transaction: Transaction): boolean => has(transaction, /serializable/);

/** An error undoes the statements since the savepoint too. */
function hasUndone(transaction: Transaction): boolean {
  const start = transaction.findIndex(({ text }) => text === 'savepoint s');
  const end = transaction
    .slice(start)
    .find(({ text, answer }) => /^(?:rollback to|release)/.test(text) || answer.startsWith('ERROR'));
  return (
    start >= 0 && end !== undefined && end.text !== 'release s' && !has(transaction, /^(?:commit|rollback)$/)
  );
}

const meetsLock = ({ cluster, statement }: Symptom): boolean =>
  [waits, 'ERROR 55P03', 'ERROR 40P01'].includes(cluster.text) || statement.includes('skip locked');

/** Only the check of a unique index locks gaps in READ COMMITTED. It also locks the next entry, with the plain mode S. */
const waitsForGap = ({ found }: Symptom): boolean =>
  (found.requests ?? []).some((request) =>
    /INSERT_INTENTION$|^(?!PRIMARY|kluster_key_lock)\S+ S$/.test(request),
  );

const failsForDependencies = ({ postgres }: Symptom): boolean =>
  postgres.message?.includes('read/write dependencies') === true;

/** The answer that ends the statement's wait on PostgreSQL. */
const answerAfterWait = ({ later, session }: Symptom): string | undefined =>
  later.map(({ answers }) => answers.get(session)?.text).find((text) => text !== waits);

/** For rare kinds, whose symptoms would also fit other faults. */
const inSeeds =
  (...seeds: readonly number[]) =>
  ({ schedule }: Symptom): boolean =>
    seeds.includes(schedule.seed);

/** The differences that do not fail a test. The first that fits counts. */
const knownKinds: Readonly<Record<string, (symptom: Symptom) => boolean>> = {
  'another victim of a deadlock': ({ expected, found }) =>
    hasDeadlock(expected.answers) && hasDeadlock(found.answers),
  'more 40001 in SERIALIZABLE': ({ own, cluster }) => isSerializable(own) && cluster.text === 'ERROR 40001',
  'locks are kept after a rollback to a savepoint': (symptom) =>
    meetsLock(symptom) && symptom.others.some(hasUndone),
  'SERIALIZABLE fails earlier or only on PostgreSQL, and the cluster commits a serial order': ({ end }) =>
    end?.isSerial === true,
  'a duplicate in a UNIQUE key fails without a wait for the update of its row': ({ postgres, cluster }) =>
    postgres.text === waits && cluster.text === 'ERROR 23505' && cluster.message?.endsWith('_key"') === true,
  'the check of a unique index locks gaps': (symptom) =>
    [waits, 'ERROR 40P01'].includes(symptom.cluster.text) && waitsForGap(symptom),
  'an UPDATE waits for the lock of its duplicate, or an INSERT is in a deadlock before it has found it': ({
    postgres,
    cluster,
    statement,
    found,
  }) =>
    postgres.text === 'ERROR 23505' &&
    (hasDeadlock(found.answers)
      ? statement.startsWith('insert')
      : cluster.text === waits && /^update|do update set code/.test(statement)),
  'FOR SHARE queues behind a waiting writer': (symptom) =>
    symptom.statement.includes('for share') &&
    meetsLock(symptom) &&
    symptom.others.some((other) => other.at(-1)?.answer === waits),
  'a row that moves within its distributed table locks its parent': inSeeds(632),
  'a change of the distribution column locks like a change of a key': (symptom) =>
    distributesBy === 'last' &&
    [...symptom.before, symptom.found].some(({ text }) => /\bset (?:.*, )?n = /.test(text)) &&
    (meetsLock(symptom) ||
      (symptom.statement.includes('for key share') && symptom.cluster.text === 'ERROR 40001')),
  'a statement locks rows before their turn': inSeeds(2196, 2618, 3637, 3906),
  'a row breaks a policy before the wait for an earlier one, after which PostgreSQL fails too': (symptom) =>
    symptom.postgres.text === waits &&
    symptom.cluster.text === 'ERROR 42501' &&
    ['ERROR 42501', 'ERROR 40001'].includes(answerAfterWait(symptom) ?? ''),
  'with a snapshot, FOR KEY SHARE takes an update for a conflict only if it has waited': inSeeds(2004, 4730),
  'the check of a foreign key reads the newest referencing rows': inSeeds(3696),
  'a second update of a row does not lock its unchanged parent': inSeeds(3017),
  // PostgreSQL comes to an updated row last. The commit fails in that order.
  'SET DEFAULT meets its deleted parent in the order of the primary key': inSeeds(827),
  '40001 for a read after the reuse of a primary key of the snapshot': ({ cluster }) =>
    cluster.message?.endsWith('was reused') === true,
  'PostgreSQL waits for the newer version of a row in spite of NOWAIT or SKIP LOCKED': ({
    statement,
    postgres,
  }) => /for key share(?: of \w)? (?:nowait|skip locked)$/.test(statement) && postgres.text === waits,
};

export const isKnown = (kind: string): boolean => kind in knownKinds;

function symptomsOf(difference: Difference): readonly Symptom[] {
  const transactions = [0, 1, 2].map((session) => transactionOf(difference, session));
  return transactions.flatMap((own, session) => {
    const [postgres, cluster] = [
      difference.expected.answers.get(session),
      difference.found.answers.get(session),
    ];
    if (postgres === undefined || cluster === undefined || postgres.text === cluster.text) return [];
    const others = transactions.filter((other) => other !== own);
    return [{ ...difference, statement: own.at(-1)?.text ?? '', session, postgres, cluster, own, others }];
  });
}

export const needsSerialOrder = (difference: Difference): boolean =>
  symptomsOf(difference).some(failsForDependencies);

const brief = ({ text }: Answer): string => (text === waits || text.startsWith('ERROR') ? text : 'answers');

/** A known kind, or else a description by which similar differences are counted together. */
export function kindOf(difference: Difference): string {
  if (difference.end?.isSerial === false) return 'no serial order explains what the cluster commits';
  const symptoms = symptomsOf(difference);
  const known = Object.entries(knownKinds).find(([, holds]) => symptoms.some(holds));
  if (known !== undefined) return known[0];
  return symptoms
    .map(({ statement, postgres, cluster }) => {
      const command = /on conflict|all_rows/.exec(statement)?.[0] ?? statement.split(' ')[0];
      return `${command}: PostgreSQL ${brief(postgres)}, the cluster ${brief(cluster)}`;
    })
    .toSorted()
    .join('; ');
}
