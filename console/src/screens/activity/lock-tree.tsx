import type { LockWaitJson } from '../../../../src/base/client/index.ts';
import { originOf } from '../../../../src/features/activity/core/activity-text.ts';
import { useWords } from '../../data/settings.tsx';
import { Mark } from '../../parts/mark.tsx';
import { SessionQuery, SessionState, SignalButtons, type SessionsView } from './session-parts.tsx';

interface Branch {
  /** Stays the same while the tree changes, so that a button keeps the focus. */
  readonly key: string;
  readonly line: LockWaitJson;
  readonly waiters: Branch[];
  /** All that wait below it. */
  readonly blocked: Set<string>;
}

function branchesOf(lines: readonly LockWaitJson[]): readonly Branch[] {
  const roots: Branch[] = [];
  const path: Branch[] = [];
  for (const [index, line] of lines.entries()) {
    const branch: Branch = { key: line.id ?? String(index), line, waiters: [], blocked: new Set() };
    path.splice(line.depth);
    for (const holder of path) holder.blocked.add(branch.key);
    (path.at(-1)?.waiters ?? roots).push(branch);
    path.push(branch);
  }
  return roots;
}

/** The holders of locks, each with those that wait for it. */
export function LockTree({
  lines,
  view,
}: {
  readonly lines: readonly LockWaitJson[];
  readonly view: SessionsView;
}) {
  return <Branches branches={branchesOf(lines)} view={view} />;
}

function Branches({ branches, view }: { readonly branches: readonly Branch[]; readonly view: SessionsView }) {
  const { sessions: words } = useWords();
  return (
    <ul className="lock-tree">
      {branches.map(({ key, line, waiters, blocked }) => {
        const tone = line.waits_for === null ? 'bad' : 'warn';
        return (
          <li key={key}>
            <div className="lock-line">
              <Mark tone={tone} />
              <div className="lock-facts">
                <p>
                  <strong>{line.session === null ? words.kind(line.kind) : words.name(line.session)}</strong>
                  {blocked.size > 0 && <span className={`flag ${tone}`}>{words.blocks(blocked.size)}</span>}
                  <span className="quiet">{originOf(line).join(' · ')}</span>
                </p>
                <p>
                  {line.detail !== null && <span>{line.detail}</span>}
                  <SessionState session={line} at={view.at} />
                </p>
                <SessionQuery session={line} />
              </div>
              <SignalButtons session={line} view={view} />
            </div>
            {waiters.length > 0 && <Branches branches={waiters} view={view} />}
          </li>
        );
      })}
    </ul>
  );
}
