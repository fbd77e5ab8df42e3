import type { StatementResultJson } from '../../../src/base/client/index.ts';
import { spreadsheetCsv } from '../../../src/base/core/csv.ts';
import { useWords } from '../data/settings.tsx';

/** The answer to an SQL statement. */
export function ResultTable({ result }: { readonly result: StatementResultJson }) {
  const words = useWords();
  const { columns, rows, complete, command, row_count: count, notices, milliseconds } = result;
  return (
    <>
      {notices.map((notice, index) => (
        <p key={`${String(index)} ${notice}`} className="quiet">
          {notice}
        </p>
      ))}
      <p role="status">
        {complete ? words.sql.done(command, count ?? rows.length) : words.sql.first(rows.length)}{' '}
        {words.sql.took(milliseconds)}
      </p>
      {columns.length > 0 && (
        <>
          {/* Wide results are scrolled, also with the keyboard. */}
          {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex */}
          <div className="sql-rows" tabIndex={0} role="region" aria-label={words.sql.rows}>
            <table>
              <thead>
                <tr>
                  {columns.map(({ name, numeric }, index) => (
                    <th key={`${String(index)} ${name}`} className={numeric ? 'number' : undefined}>
                      {name}
                    </th>
                  ))}
                </tr>
              </thead>
              <tbody>
                {rows.map((row, line) => (
                  // oxlint-disable-next-line react/no-array-index-key -- rows have no identity
                  <tr key={line}>
                    {row.map((value, index) => (
                      // oxlint-disable-next-line react/no-array-index-key
                      <td key={index} className={columns[index]?.numeric === true ? 'number' : undefined}>
                        {value ?? <i className="quiet">NULL</i>}
                      </td>
                    ))}
                  </tr>
                ))}
              </tbody>
            </table>
          </div>
          <a className="button" download="result.csv" href={csvUrl(result)}>
            {words.sql.csv}
          </a>
        </>
      )}
    </>
  );
}

const csvUrl = ({ columns, rows }: StatementResultJson): string =>
  `data:text/csv;charset=utf-8,${encodeURIComponent(spreadsheetCsv(columns, rows))}`;
