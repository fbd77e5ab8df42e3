import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ClusterMapJson } from '../../../src/base/client/index.ts';
import { databasesQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { useSqlSession, type SqlOutcome } from '../data/sql-session.ts';
import { rememberedStatements, rememberStatement } from '../data/statements.ts';
import { OpenTransaction } from '../parts/open-transaction.tsx';
import { ResultTable } from '../parts/result-table.tsx';
import { SqlEditor } from '../parts/sql-editor.tsx';
import { SqlFault } from '../parts/sql-fault.tsx';

/** Runs SQL statements on a compute node. Changes are kept only after a second click. */
export function Sql({ cluster }: { readonly cluster: ClusterMapJson }) {
  const words = useWords();
  const [statement, setStatement] = useState('');
  const [start, setStart] = useState({ database: 'postgres', write: false });
  const session = useSqlSession(cluster.cluster_id);
  const { outcome, transaction, isRunning } = session;
  const run = (text: string): void => {
    rememberStatement(statement);
    void session.run(text, start);
  };
  return (
    <section className="card sql">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          run(statement);
        }}
      >
        <SqlEditor
          cluster={cluster.cluster_id}
          database={start.database}
          statement={statement}
          onChange={setStatement}
          onRun={() => run(statement)}
        />
        <div className="sql-bar">
          <button type="submit" className="primary" disabled={isRunning || statement.trim() === ''}>
            {words.sql.run}
          </button>
          {isRunning ? (
            <button type="button" onClick={session.cancel}>
              {words.sql.cancel}
            </button>
          ) : (
            <button
              type="button"
              disabled={statement.trim() === ''}
              onClick={() => run(`EXPLAIN (VERBOSE) ${statement}`)}
            >
              {words.sql.explain}
            </button>
          )}
          <Start
            cluster={cluster.cluster_id}
            start={start}
            isOpen={transaction !== null}
            onChange={setStart}
          />
          <Earlier onChoose={setStatement} />
        </div>
      </form>
      {transaction !== null && (
        <OpenTransaction transaction={transaction} onEnd={(how) => void session.end(how)} />
      )}
      {isRunning && <p role="status">{words.sql.running}</p>}
      {outcome !== null && !isRunning && <Outcome outcome={outcome} />}
    </section>
  );
}

function Outcome({ outcome }: { readonly outcome: SqlOutcome }) {
  const { sql } = useWords();
  if ('result' in outcome) return <ResultTable result={outcome.result} />;
  if ('ended' in outcome)
    return <p role="status">{outcome.ended === 'commit' ? sql.committed : sql.rolledBack}</p>;
  return <SqlFault outcome={outcome} />;
}

interface StartOptions {
  readonly database: string;
  readonly write: boolean;
}

/** An open transaction stays in its database. */
function Start({
  cluster,
  start,
  isOpen,
  onChange,
}: {
  readonly cluster: number;
  readonly start: StartOptions;
  readonly isOpen: boolean;
  readonly onChange: (start: StartOptions) => void;
}) {
  const words = useWords();
  const { data: names = ['postgres'] } = useQuery(databasesQuery(cluster));
  return (
    <>
      <label>
        {words.sql.database}{' '}
        <select
          value={start.database}
          disabled={isOpen}
          onChange={(event) => onChange({ ...start, database: event.target.value })}
        >
          {names.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <label>
        <input
          type="checkbox"
          checked={start.write || isOpen}
          disabled={isOpen}
          onChange={(event) => onChange({ ...start, write: event.target.checked })}
        />{' '}
        {words.sql.write}
      </label>
    </>
  );
}

function Earlier({ onChoose }: { readonly onChoose: (statement: string) => void }) {
  const words = useWords();
  const earlier = rememberedStatements();
  if (earlier.length === 0) return null;
  return (
    <select aria-label={words.sql.earlier} value="" onChange={(event) => onChoose(event.target.value)}>
      <option value="">{words.sql.earlier}</option>
      {earlier.map((text) => (
        <option key={text} value={text}>
          {text.slice(0, 80)}
        </option>
      ))}
    </select>
  );
}
