import { isIdle, originOf, stateAge } from '../core/activity-text.ts';
import type {
  ActorJson,
  ClusterSessionJson,
  ClusterSessionsJson,
  LockWaitJson,
} from '../../../base/core/api/activity-json.ts';
import { shortened, type Column } from '../../../control/cli/table.ts';
import type { Terminal } from '../../../control/cli/terminal.ts';
import { oneLine, statementTable } from './output.ts';

/** Deeper lines are not indented further, so that a long chain stays readable. */
const deepestIndent = 12;

function stateText({
  waits_for: lock,
  wait_object: object,
  wait_place: place,
  state,
}: ActorJson): string | null {
  if (lock === null) return state;
  return `waits for ${lock}${object === null ? '' : ` on ${object}`}${place === null ? '' : ` in ${place}`}`;
}

/** Who somebody is and what it does, in one line. */
export function actorLine(actor: ActorJson & Partial<LockWaitJson>, at: string): string {
  const origin = originOf(actor).join(', ');
  const doing = [actor.detail, stateText(actor), stateAge(actor, at)].filter(Boolean).join(', ');
  return oneLine(`${actor.id ?? actor.kind ?? ''}${origin && ` (${origin})`}${doing && `: ${doing}`}`);
}

/** For each line of the tree: its branch, and what continues below it. */
function branches(tree: readonly LockWaitJson[]): readonly (readonly [string, string])[] {
  // From the end: for each depth, whether another line follows before the branch ends.
  let continues: boolean[] = [];
  return tree
    .toReversed()
    .map(({ depth }): readonly [string, string] => {
      const bars = Array.from({ length: depth }, (_, level) =>
        continues[level + 1] === true ? '│  ' : '   ',
      );
      const own = continues[depth] === true ? '├─ ' : '└─ ';
      const hasChild = continues[depth + 1] === true;
      continues = continues.slice(0, depth);
      continues[depth] = true;
      const shown = bars.slice(-deepestIndent);
      return [
        depth === 0 ? '' : `${shown.slice(0, -1).join('')}${own}`,
        `${shown.join('')}${hasChild ? '│  ' : '   '}`,
      ];
    })
    .toReversed();
}

function treeLines(terminal: Terminal, { at, lock_waits: tree }: ClusterSessionsJson): readonly string[] {
  const drawn = branches(tree);
  return tree.flatMap((line, index) => {
    const [branch, below] = drawn[index] ?? ['', ''];
    const head = `${branch}${actorLine(line, at)}`;
    if (line.query === null || line.query === '') return [head];
    const text = `${below}${line.state === 'active' ? '' : 'last statement: '}${oneLine(line.query)}`;
    return [head, terminal.interactive ? shortened(text, terminal.columns() - 1) : text];
  });
}

/** The lock waits as a tree, then a table of sessions. */
export function sessionsText(terminal: Terminal, reply: ClusterSessionsJson, withIdle: boolean): string {
  const rows = reply.sessions.filter((session) => withIdle || !isIdle(session));
  const columns: readonly Column<ClusterSessionJson>[] = [
    { title: 'id', value: ({ id }) => id },
    { title: 'node', value: (session) => session.compute_node },
    { title: 'database', value: ({ database }) => database },
    { title: 'role', value: ({ role }) => role },
    { title: 'application', value: ({ application }) => application },
    { title: 'client', value: ({ client }) => client },
    { title: 'state', value: ({ waits_for: lock, state }) => (lock === null ? state : `waits for ${lock}`) },
    { title: 'for', value: (session) => stateAge(session, reply.at) },
  ];
  const idle = reply.sessions.length - rows.length;
  const tree = treeLines(terminal, reply);
  return [
    ...(tree.length === 0 ? ['No session waits for a lock.'] : ['Lock waits:', ...tree]),
    ...(rows.length === 0
      ? []
      : ['', statementTable(terminal, columns, { rows, statement: ({ query }) => query })]),
    ...(idle === 0 ? [] : ['', `Idle sessions: ${String(idle)}. --all lists them too.`]),
  ].join('\n');
}
