import { cancel, waits, type Event } from './side.ts';

export interface Statement {
  readonly text: string;
  /** Undefined: a serial order need not give the same. */
  readonly answer: string | undefined;
}

type Transaction = readonly Statement[];

function statementsOf(events: readonly Event[], session: number) {
  const statements: { text: string; answer: string }[] = [];
  for (const event of events) {
    if (event.session === session && event.text !== cancel)
      statements.push({ text: event.text, answer: waits });
    const last = statements.at(-1);
    if (last !== undefined) last.answer = event.answers.get(session)?.text ?? last.answer;
  }
  return statements;
}

/** Failed statements were rolled back to a savepoint, and are left out. Nothing is promised for the answers of lower levels, or of SKIP LOCKED. */
function committedBy(events: readonly Event[], session: number): readonly Transaction[] {
  const committed: Transaction[] = [];
  let open: Statement[] = [];
  for (const { text, answer } of statementsOf(events, session)) {
    const first = open[0]?.text ?? text;
    const counts = first.endsWith('serializable') && !text.includes('skip locked');
    const hasFailed = answer.startsWith('ERROR');
    if (!hasFailed) open.push({ text, answer: counts ? answer : undefined });
    if (first.startsWith('begin') && !/^(?:commit|rollback)$/.test(text)) continue;
    if (!hasFailed && answer !== 'ROLLBACK') committed.push(open);
    open = [];
  }
  return committed;
}

function* merged(queues: readonly (readonly Transaction[])[]): Generator<Transaction> {
  if (queues.every(({ length }) => length === 0)) yield [];
  for (const [index, [first, ...rest]] of queues.entries())
    if (first !== undefined) for (const tail of merged(queues.with(index, rest))) yield [...first, ...tail];
}

/** The committed transactions of a played schedule, one after the other, in each order that keeps that of the sessions. Its last query follows. */
export function serialOrdersOf(events: readonly Event[]): readonly (readonly Statement[])[] {
  const queues = [0, 1, 2].map((session) => committedBy(events.slice(0, -1), session));
  return [...merged(queues)].map((order) => order.concat(statementsOf(events.slice(-1), 0)));
}
