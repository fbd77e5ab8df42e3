import type { Tone } from '../data/tone.ts';
import type { ReactNode } from 'react';
import { KlusterError } from '../../../src/base/client/index.ts';
import { noForm, plainText, type Form } from '../../../src/base/core/titles/plain-words.ts';
import { violationText } from '../data/refusals.ts';
import { useSettings, useWords } from '../data/settings.tsx';
import { Mark } from './mark.tsx';

export function Notice({ tone, children }: { readonly tone: Tone; readonly children: ReactNode }) {
  return (
    <div className={`notice ${tone}`}>
      <Mark tone={tone} />
      <div>{children}</div>
    </div>
  );
}

interface ProblemProps {
  readonly error: unknown;
  /** Default: that something could not be read. */
  readonly title?: string;
  /** Of the request that was refused. */
  readonly form?: Form;
}

/** An error with all violated rules and a hint. */
export function Problem({ error, title, form = noForm }: ProblemProps) {
  const { words, language } = useSettings();
  const known = error instanceof KlusterError ? error : undefined;
  const message = error instanceof Error ? error.message : String(error);
  const violations = known?.violations ?? [];
  const [meaning, hint] = (known === undefined ? null : words.errorText(known.kind)) ?? [null, known?.hint];
  return (
    <Notice tone="bad">
      <strong>{title ?? words.common.failed}</strong>
      {meaning !== null && <p>{meaning}</p>}
      {violations.length === 0 && <p>{form === noForm ? message : plainText(message, form, language)}</p>}
      {violations.length > 0 && (
        <ul>
          {violations.map((violation) => (
            <li key={`${violation.field} ${violation.rule}`}>
              {violationText(violation, form, language)}
              {violation.value === undefined ? '' : ` (${violation.value})`}
            </li>
          ))}
        </ul>
      )}
      {hint !== undefined && violations.length === 0 && <p className="quiet">{hint}</p>}
    </Notice>
  );
}

export function Loading() {
  return (
    <p className="quiet" role="status">
      {useWords().common.loading}
    </p>
  );
}

export function NoPage() {
  const words = useWords();
  return (
    <section className="page">
      <h1>{words.common.noPage}</h1>
    </section>
  );
}
