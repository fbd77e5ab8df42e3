import { useQuery } from '@tanstack/react-query';
import { useLayoutEffect, useRef, useState } from 'react';
import { completeSql, wordBefore } from '../../../src/base/core/complete-sql.ts';
import { sqlTablesQuery } from '../data/sql-tables.ts';
import { useWords } from '../data/settings.tsx';

interface SqlEditorProps {
  readonly cluster: number;
  readonly database: string;
  readonly statement: string;
  readonly onChange: (statement: string) => void;
  readonly onRun: () => void;
}

/**
 * A text field with suggestions below it: tables, columns and keywords. They are buttons, so Tab reaches them and Enter
 * inserts one.
 */
export function SqlEditor({ cluster, database, statement, onChange, onRun }: SqlEditorProps) {
  const { sql: words } = useWords();
  const field = useRef<HTMLTextAreaElement>(null);
  const [caret, setCaret] = useState(0);
  /** Where the caret must be after a suggestion was inserted. */
  const [next, setNext] = useState<number | null>(null);
  const { data: tables = [] } = useQuery({ ...sqlTablesQuery(cluster, database), enabled: statement !== '' });
  useLayoutEffect(() => {
    if (next === null) return;
    field.current?.focus();
    field.current?.setSelectionRange(next, next);
    setNext(null);
  }, [next]);
  const insert = (text: string): void => {
    const start = caret - wordBefore(statement.slice(0, caret)).length;
    onChange(statement.slice(0, start) + text + statement.slice(caret));
    setCaret(start + text.length);
    setNext(start + text.length);
  };
  const suggested = completeSql(statement, caret, tables);
  return (
    <>
      <label className="field">
        {words.statement}
        <textarea
          ref={field}
          value={statement}
          onChange={(event) => {
            onChange(event.target.value);
            setCaret(event.target.selectionStart);
          }}
          onSelect={(event) => setCaret(event.currentTarget.selectionStart)}
          onKeyDown={(event) => {
            if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) onRun();
          }}
          rows={6}
          spellCheck={false}
          autoCapitalize="off"
          placeholder="SELECT …"
        />
      </label>
      <div className="suggestions" role="group" aria-label={words.suggestions}>
        {suggested.map((text) => (
          <button key={text} type="button" onClick={() => insert(text)}>
            {text}
          </button>
        ))}
      </div>
    </>
  );
}
