import { useQuery } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import type { ReactNode } from 'react';
import type { ImportPhase, ImportStatus } from '../../../../src/base/core/imports/import-status.ts';
import { sizeText } from '../../../../src/base/core/size-text.ts';
import { importsQuery } from '../../data/imports.ts';
import { jobTypesQuery } from '../../data/queries.ts';
import { useWords } from '../../data/settings.tsx';
import { ActionButton } from '../../parts/action-button.tsx';
import { FactRows } from '../../parts/fact-rows.tsx';
import { Loading, Notice, Problem } from '../../parts/notices.tsx';
import { durationText, Time } from '../../parts/time.tsx';
import { StartImport } from './start-import.tsx';

const early = ['update_import', 'cancel_import'];

const jobTypesIn: Readonly<Partial<Record<ImportPhase, readonly string[]>>> = {
  defining: early,
  copying: early,
  comparing: early,
  following: ['cut_over_import', 'compare_import', ...early],
  cut_over: ['finish_import', 'return_import', 'update_import'],
  returned: ['finish_import'],
  cancelling: ['cancel_import'],
  finishing: ['finish_import'],
};

/** The imports of a cluster, and the form for a new one. */
export function Imports({ cluster }: { readonly cluster: number }) {
  const imports = useQuery(importsQuery(cluster));
  const type = useQuery(jobTypesQuery).data?.get('import_database');
  if (imports.data === undefined)
    return imports.error === null ? <Loading /> : <Problem error={imports.error} />;
  // An import that has ended is of no interest when its database has a newer one.
  const shown = imports.data.filter(
    (one, _, all) => one === all.find(({ database }) => database === one.database),
  );
  return (
    <div className="stack">
      {imports.error !== null && <Problem error={imports.error} />}
      {shown.map((one) => (
        <Import key={one.import_id} one={one} />
      ))}
      {type !== undefined && <StartImport cluster={cluster} type={type} />}
    </div>
  );
}

function useFacts(one: ImportStatus): readonly (readonly [name: string, value: ReactNode])[] {
  const all = useWords();
  const { import: words } = all;
  const { phase, lag_seconds: lag, slot_bytes: kept, pause_ms: pauseMs } = one;
  const flows = ['comparing', 'following', 'cut_over'].includes(phase) && !one.is_stopped;
  const lagText = lag === null ? words.unknown : durationText(lag * 1000, all);
  return [
    [words.source, one.source],
    [words.phase, words.phases[phase]],
    [words.writes, one.writes === null ? null : words.sides[one.writes]],
    [words.compared, one.compared_at === null ? null : <Time key="time" at={one.compared_at} />],
    [words.lag, flows ? lagText : null],
    [words.slot, kept === null ? null : words.slotOf(sizeText(kept), sizeText(one.slot_limit_bytes))],
    [words.pause, pauseMs === null ? null : `${String(pauseMs)} ms`],
  ];
}

function Import({ one }: { readonly one: ImportStatus }) {
  const { import: words, jobTitle } = useWords();
  const { phase, problem, database, is_stopped: isStopped } = one;
  const facts = useFacts(one).filter(([, value]) => value !== null);
  const paras = { cluster_id: String(one.cluster_id), database };
  const done = phase === 'copying' ? one.copied_rows : one.compared_rows;
  const total = Math.max(done, one.estimated_rows);
  return (
    <section className="card stack">
      <h2>{words.title(database)}</h2>
      {problem !== null && (
        <Notice tone={isStopped ? 'bad' : 'warn'}>
          {one.ended_at === null && <strong>{isStopped ? words.stopped : words.waits}</strong>}
          <p>{problem}</p>
        </Notice>
      )}
      <dl className="fact-list">
        <FactRows facts={facts} />
        {(phase === 'copying' || phase === 'comparing') && (
          <>
            <dt>{words.rows}</dt>
            <dd>
              <progress max={Math.max(1, total)} value={done} aria-label={words.rows} />{' '}
              {words.rowsOf(String(done), String(total))}
            </dd>
          </>
        )}
      </dl>
      <div className="buttons">
        {(isStopped ? ['cancel_import'] : (jobTypesIn[phase] ?? [])).map((type) => (
          <ActionButton
            key={`${type} ${phase}`}
            action={{
              type,
              title: jobTitle(type),
              paras,
              destroys: type === 'cancel_import',
              needsInput: type === 'update_import',
            }}
          />
        ))}
        <Link className="button" to="/jobs/$job" params={{ job: String(one.import_id) }}>
          {words.job}
        </Link>
      </div>
    </section>
  );
}
