import { useWords } from '../../data/settings.tsx';
import { Notice, Problem } from '../../parts/notices.tsx';

/** Says what a shown answer lacks. `error`: why it could not be renewed. */
export function Gaps({
  missing,
  error,
}: {
  readonly missing: readonly string[];
  readonly error: Error | null;
}) {
  const { activity: words } = useWords();
  if (error !== null) return <Problem error={error} title={words.outdated} />;
  if (missing.length === 0) return null;
  return (
    <Notice tone="warn">
      <strong>{words.incomplete}</strong>
      <ul>
        {missing.map((reason) => (
          <li key={reason}>{reason}</li>
        ))}
      </ul>
    </Notice>
  );
}
