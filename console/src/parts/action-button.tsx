import { useQuery } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import { KlusterError } from '../../../src/base/client/index.ts';
import { noForm, plainText, type Form } from '../../../src/base/core/titles/plain-words.ts';
import { previewQuery } from '../data/preview.ts';
import { jobTypesQuery } from '../data/queries.ts';
import { violationText } from '../data/refusals.ts';
import { useSettings, type Language } from '../data/settings.tsx';

export interface Action {
  readonly type: string;
  readonly title: string;
  readonly paras: Readonly<Record<string, string>>;
  readonly destroys?: boolean;
  /** The form must be filled in before the manager can say whether it is possible. */
  readonly needsInput?: boolean;
}

function reasonOf(error: unknown, form: Form, language: Language): string {
  if (!(error instanceof KlusterError)) return String(error);
  const [first] = error.violations;
  return first === undefined
    ? plainText(error.message, form, language)
    : violationText(first, form, language);
}

/**
 * A link to the page of the action. If the manager would refuse the action, the button is grey and shows the
 * reason.
 */
export function ActionButton({ action }: { readonly action: Action }) {
  const { words, language } = useSettings();
  const { type, title, paras, destroys = false, needsInput = false } = action;
  const types = useQuery(jobTypesQuery);
  // Missing parameters are entered on the page of the action.
  const needed = types.data?.get(type)?.parameters.filter(({ required }) => required) ?? [];
  const isComplete = types.data !== undefined && needed.every(({ name }) => name in paras);
  const preview = useQuery({ ...previewQuery(type, paras), enabled: isComplete && !needsInput });
  const refusal =
    preview.error === null ? null : reasonOf(preview.error, types.data?.get(type)?.form ?? noForm, language);
  if (refusal !== null) {
    return (
      <div className="action refused">
        <button type="button" disabled>
          {title}
        </button>
        <p className="quiet">{refusal}</p>
      </div>
    );
  }
  return (
    <div className="action">
      <Link
        to="/do/$type"
        params={{ type }}
        search={paras}
        className={destroys ? 'button danger' : 'button'}
        aria-busy={preview.isLoading}
        title={preview.isLoading ? words.actions.checking : undefined}
      >
        {title}
      </Link>
    </div>
  );
}
