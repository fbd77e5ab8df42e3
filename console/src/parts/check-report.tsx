import type { CheckReport as Report } from '../../../src/features/imports/core/findings.ts';
import { sizeText } from '../../../src/base/core/size-text.ts';
import { useWords } from '../data/settings.tsx';
import { Notice } from './notices.tsx';
import { durationText } from './time.tsx';

const tones = { error: 'bad', warning: 'warn', note: 'info' } as const;
const shownTables = 200;

export const hasObstacles = ({ findings }: Report): boolean =>
  findings.some(({ severity }) => severity === 'error');

/** What the check of an import has found. */
export function CheckReport({ report }: { readonly report: Report }) {
  const all = useWords();
  const { import: words } = all;
  const { findings, tables, bytes, rows, seconds } = report;
  const isRefused = hasObstacles(report);
  return (
    <div className="stack">
      <Notice tone={isRefused ? 'bad' : 'good'}>
        <strong>{isRefused ? words.impossible : words.possible}</strong>
        {tables.length > 0 && (
          <p>{words.amount(sizeText(bytes), String(Math.round(rows)), durationText(seconds * 1000, all))}</p>
        )}
      </Notice>
      {findings.map(({ severity, object, problem, advice }) => (
        <Notice key={`${object} ${problem}`} tone={tones[severity]}>
          <strong>{object}</strong>
          <p>{problem}</p>
          <p className="quiet">{advice}</p>
        </Notice>
      ))}
      {tables.length > 0 && (
        // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- to scroll it with the keyboard
        <div className="table-card" tabIndex={0} role="region" aria-label={words.tables}>
          <table>
            <thead>
              <tr>
                <th>{words.columns.table}</th>
                <th className="number">{words.columns.size}</th>
                <th className="number">{words.columns.rows}</th>
                <th>{words.columns.placement}</th>
              </tr>
            </thead>
            <tbody>
              {tables.slice(0, shownTables).map((table) => (
                <tr key={table.name}>
                  <td>{table.name}</td>
                  <td className="number">{sizeText(table.bytes)}</td>
                  <td className="number">{Math.round(table.rows)}</td>
                  <td>{table.placement}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {tables.length > shownTables && <p className="quiet">{words.more(tables.length - shownTables)}</p>}
    </div>
  );
}
