import { useEffect, useRef, useState } from 'react';
import type { OpenTransactionJson, StatementResultJson } from '../../../src/base/client/index.ts';
import { client } from './client.ts';

export type SqlOutcome =
  | { readonly result: StatementResultJson }
  /** `statement` is null for the end of a transaction. `isRolledBack`: a transaction with changes has ended by it. */
  | { readonly error: unknown; readonly statement: string | null; readonly isRolledBack: boolean }
  | { readonly ended: 'commit' | 'rollback' };

export interface SqlSession {
  /** Null before the first statement. */
  readonly outcome: SqlOutcome | null;
  readonly transaction: OpenTransactionJson | null;
  readonly isRunning: boolean;
  /** Continues the open transaction if there is one. */
  readonly run: (
    statement: string,
    start: { readonly database: string; readonly write: boolean },
  ) => Promise<void>;
  readonly cancel: () => void;
  readonly end: (how: 'commit' | 'rollback') => Promise<void>;
}

/** The statements of one page on a cluster, one after the other. */
export function useSqlSession(cluster: number): SqlSession {
  const [outcome, setOutcome] = useState<SqlOutcome | null>(null);
  const [transaction, setTransaction] = useState<OpenTransactionJson | null>(null);
  const [running, setRunning] = useState<AbortController | null>(null);
  useRollbackOnLeaving(transaction);

  return {
    outcome,
    transaction,
    isRunning: running !== null,
    cancel: () => running?.abort(),
    async run(statement, start) {
      if (statement.trim() === '' || running !== null) return;
      const asked = new AbortController();
      setRunning(asked);
      try {
        const place = transaction === null ? start : { transaction: transaction.id };
        const result = await client.runStatement(cluster, { statement, ...place }, { signal: asked.signal });
        setOutcome({ result });
        setTransaction(result.transaction);
      } catch (error) {
        setOutcome(
          asked.signal.aborted
            ? null
            : { error, statement, isRolledBack: start.write || transaction !== null },
        );
        setTransaction(null);
      } finally {
        setRunning(null);
      }
    },
    async end(how) {
      if (transaction === null) return;
      setTransaction(null);
      setOutcome(null);
      await client.endTransaction(transaction.id, how).then(
        () => setOutcome({ ended: how }),
        (error: unknown) => setOutcome({ error, statement: null, isRolledBack: false }),
      );
    },
  };
}

/** Nobody can continue a transaction whose page is gone. */
function useRollbackOnLeaving(transaction: OpenTransactionJson | null): void {
  const open = useRef<string | null>(null);
  useEffect(() => {
    open.current = transaction?.id ?? null;
  }, [transaction]);
  useEffect(
    () => () => {
      // The manager does the same after a minute.
      if (open.current !== null) void client.endTransaction(open.current, 'rollback').catch(() => undefined);
    },
    [],
  );
}
