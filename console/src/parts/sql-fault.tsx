import { KlusterError, type SqlFaultJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';
import type { SqlOutcome } from '../data/sql-session.ts';
import { Notice, Problem } from './notices.tsx';

type Failed = Extract<SqlOutcome, { readonly error: unknown }>;

/** Why a statement has failed, with all that PostgreSQL says about it. */
export function SqlFault({ outcome: { error, statement, isRolledBack } }: { readonly outcome: Failed }) {
  const { sqlFault: words, sql } = useWords();
  const fault = error instanceof KlusterError ? error.sql : undefined;
  if (fault === undefined)
    return <Problem error={error} title={statement === null ? words.notEnded : words.notRun} />;
  const { sqlstate, message, detail, hint } = fault;
  // Two errors are caused by this page; psql does not have them.
  const advice =
    sqlstate === '25006' ? sql.readOnly : message.includes('multiple commands') ? sql.oneOnly : hint;
  return (
    <Notice tone="bad">
      <strong>{words.headings[sqlstate] ?? words.headings[sqlstate.slice(0, 2)] ?? words.other}</strong>
      <p>{message}</p>
      <dl className="fact-list">
        <dt>SQLSTATE</dt>
        <dd>{sqlstate}</dd>
        {detail !== null && (
          <>
            <dt>{words.detail}</dt>
            <dd>{detail}</dd>
          </>
        )}
        {advice !== null && (
          <>
            <dt>{words.hint}</dt>
            <dd>{advice}</dd>
          </>
        )}
        {statement !== null && <Position fault={fault} statement={statement} />}
      </dl>
      {isRolledBack && <p>{words.rolledBack}</p>}
    </Notice>
  );
}

/** Characters of the line before and after the marked word. */
const around = 40;

function Position({
  fault: { position },
  statement,
}: {
  readonly fault: SqlFaultJson;
  readonly statement: string;
}) {
  const { sqlFault: words } = useWords();
  if (position === null) return null;
  // PostgreSQL counts code points.
  const characters = Array.from(statement);
  const lines = characters
    .slice(0, position - 1)
    .join('')
    .split('\n');
  const before = Array.from(lines.at(-1) ?? '');
  const [, word = '', after = ''] =
    /^([\p{L}\d_]+|.?)(.*)/u.exec(characters.slice(position - 1).join('')) ?? [];
  return (
    <>
      <dt>{words.position}</dt>
      <dd>
        {words.place(lines.length, before.length + 1)}
        <code className="faulty-line">
          {before.slice(-around).join('')}
          <mark>{word || ' '}</mark>
          {Array.from(after).slice(0, around).join('')}
        </code>
      </dd>
    </>
  );
}
