import type { OpenTransactionJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';
import { Notice } from './notices.tsx';
import { useNow } from './time.tsx';

/** Changes that nobody else sees yet, with the time until they are lost. */
export function OpenTransaction({
  transaction,
  onEnd,
}: {
  readonly transaction: OpenTransactionJson;
  readonly onEnd: (how: 'commit' | 'rollback') => void;
}) {
  const words = useWords();
  const now = useNow(true, 1000);
  const left = Math.max(0, Math.ceil((Date.parse(transaction.ends_at) - now) / 1000));
  return (
    <Notice tone={left === 0 ? 'bad' : 'warn'}>
      <p>{left === 0 ? words.sql.over : words.sql.open(left)}</p>
      <div className="sql-bar">
        <button
          type="button"
          className="button primary"
          disabled={left === 0}
          onClick={() => onEnd('commit')}
        >
          {words.sql.commit}
        </button>
        <button type="button" className="button" onClick={() => onEnd('rollback')}>
          {words.sql.rollback}
        </button>
      </div>
    </Notice>
  );
}
