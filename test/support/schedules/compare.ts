import { scheduleOf, type Schedule, type Step } from './generator.ts';
import { isKnown, kindOf, needsSerialOrder, type Difference, type End } from './kinds.ts';
import type { Layout } from './layouts.ts';
import { serialOrdersOf } from './serial-order.ts';
import { waits, type Answer, type Event } from './side.ts';
import { isSameEvent, type RowOrder, type Stage } from './stage.ts';

const permutations = [
  [0, 1, 2],
  [2, 1, 0],
  [1, 2, 0],
  [2, 0, 1],
  [1, 0, 2],
  [0, 2, 1],
];

const usualOrder: RowOrder = { places: [], usesIndexes: true };
const otherOrders = permutations.map((places): RowOrder => ({
  places: [places, places, places],
  usesIndexes: false,
}));

/** Lets the cluster go on alone, and searches a serial order that explains what it commits. */
export async function playToEnd(stage: Stage, layout: Layout, steps: readonly Step[]): Promise<End> {
  const events = await stage.playToEndOnCluster(layout, steps);
  for (const order of [usualOrder, ...otherOrders])
    for (const statements of serialOrdersOf(events))
      if (await stage.holdsOnPostgres(layout, statements, order)) return { events, isSerial: true };
  return { events, isSerial: false };
}

/**
 * PostgreSQL leaves open in which order a statement comes to its rows. So the cluster is right if it equals PostgreSQL with the rows
 * stored in any order.
 */
async function compare(
  stage: Stage,
  schedule: Schedule,
): Promise<{ events: readonly Event[]; difference: Difference | undefined }> {
  let events: readonly Event[] = [];
  let difference: Difference | undefined;
  for (const order of [usualOrder, ...otherOrders]) {
    const model = await stage.playOnPostgres(schedule, order);
    if (!events.every((event, index) => isSameEvent(event, model[index]))) continue;
    events = await stage.playOnCluster(schedule.layout, model);
    const [found, expected] = [events.at(-1), model[events.length - 1]];
    if (found === undefined || expected === undefined || isSameEvent(found, expected))
      return { events, difference: undefined };
    difference = {
      schedule,
      before: events.slice(0, -1),
      expected,
      found,
      later: model.slice(events.length),
    };
    if (needsSerialOrder(difference))
      return { events, difference: { ...difference, end: await playToEnd(stage, schedule.layout, model) } };
    if (isKnown(kindOf(difference))) break;
  }
  return { events, difference };
}

/** Leaves out sessions and steps while the kind of difference stays. */
async function shrink(stage: Stage, first: Difference): Promise<Difference> {
  // Each try would take the whole timeout.
  if (kindOf(first).includes('the cluster ERROR 57014')) return first;
  let smallest = first;
  const { steps: all } = first.schedule;
  const played = [...first.before, first.found];
  const parts = [
    all.filter((step) => !played.some(({ session, text }) => session === step.session && text === step.text)),
    ...[0, 1, 2].map((number) => all.filter(({ session }) => session === number)),
    ...all.map((step) => [step]).toReversed(),
  ];
  for (const part of parts) {
    const steps = smallest.schedule.steps.filter((step) => !part.includes(step));
    if (steps.length === smallest.schedule.steps.length) continue;
    const { difference } = await compare(stage, { ...first.schedule, steps });
    if (difference !== undefined && kindOf(difference) === kindOf(first)) smallest = difference;
  }
  return smallest;
}

const nameOf = (session: number): string => 'ABC'.charAt(session);
const shownAnswer = ({ text, message }: Answer): string =>
  message === undefined ? text : `${text} (${message})`;
const shownAnswers = ({ session, answers }: Event): string =>
  [...answers]
    .map(([of, answer]) => `${of === session ? '' : `${nameOf(of)}: `}${shownAnswer(answer)}`)
    .join('; ');

const shownEvent = (event: Event): string =>
  `${nameOf(event.session)}: ${event.text} -- ${shownAnswers(event)}`;

function shown({ schedule: { seed, layout }, before, expected, found, end }: Difference): string {
  return [
    `-- seed ${seed}`,
    ...layout.definitions,
    layout.tables.map(({ name, rows }) => `insert into ${name} values ${rows.join(', ')}`).join('; '),
    ...before.map(shownEvent),
    `${nameOf(found.session)}: ${found.text}`,
    `  -- PostgreSQL: ${shownAnswers(expected)}`,
    `  -- cluster:    ${shownAnswers(found)}`,
    ...(found.requests ?? []).map((request) => `  -- InnoDB waits for ${request}`),
    ...(end?.events.slice(before.length + 1) ?? []).map(shownEvent),
  ].join('\n');
}

export interface Comparison {
  /** The counts of the schedules, and of each known kind of difference. */
  readonly summary: string;
  /** For each other kind: its count, its seeds, and shrunk schedules. */
  readonly faults: readonly string[];
}

/** `showsKnown`: the summary has a shrunk schedule for each kind too. */
export async function compareSchedules(
  stage: Stage,
  seeds: readonly number[],
  { showsKnown = false } = {},
): Promise<Comparison> {
  const kinds = new Map<string, Difference[]>();
  let [equal, waiting] = [0, 0];
  for (const schedule of seeds.map(scheduleOf)) {
    await stage.define(schedule.layout);
    const { events, difference } = await compare(stage, schedule).catch((error: unknown) => {
      throw new Error(`the schedule with seed ${schedule.seed} cannot be played`, { cause: error });
    });
    if (events.some(({ answers }) => [...answers.values()].some(({ text }) => text === waits))) waiting += 1;
    if (difference === undefined) equal += 1;
    else kinds.set(kindOf(difference), [...(kinds.get(kindOf(difference)) ?? []), difference]);
  }
  const summary = [`${seeds.length} schedules, ${waiting} with waits, ${equal} equal to their end`];
  const faults: string[] = [];
  for (const [kind, all] of [...kinds].toSorted(([, one], [, other]) => other.length - one.length)) {
    const shortest = all.toSorted((one, other) => one.before.length - other.before.length);
    const some = all.slice(0, 12).map(({ schedule }) => schedule.seed);
    let examples = '';
    // An unknown kind can have several causes.
    for (const one of shortest.slice(0, isKnown(kind) ? Number(showsKnown) : 4))
      examples += `\n${shown(await shrink(stage, one))}\n`;
    (isKnown(kind) ? summary : faults).push(`${all.length} × ${kind} (seeds ${some.join(',')})${examples}`);
  }
  return { summary: summary.join('\n'), faults };
}
