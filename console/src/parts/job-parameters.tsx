import { useQuery } from '@tanstack/react-query';
import { Fragment } from 'react';
import type { JobJson } from '../../../src/base/client/index.ts';
import type { Json } from '../../../src/base/core/json.ts';
import { idKindOf } from '../../../src/base/core/parameters/references.ts';
import { parameterTitle } from '../../../src/base/core/titles/plain-words.ts';
import { jobTypesQuery } from '../data/queries.ts';
import { useSettings } from '../data/settings.tsx';
import { ClusterOfId } from './cluster-name.tsx';
import { Loading, Problem } from './notices.tsx';

const isText = (value: Json): value is string => typeof value === 'string';

/** The parameters of a job in the words of its form. */
export function JobParameters({ job: { job_type: type, paras } }: { readonly job: JobJson }) {
  const { words, language } = useSettings();
  const types = useQuery(jobTypesQuery);
  if (types.data === undefined) return types.error === null ? <Loading /> : <Problem error={types.error} />;
  const parameters = types.data.get(type)?.parameters;
  const textOf = (name: string, value: Json): string => {
    if (typeof value === 'boolean') return value ? words.order.yes : words.order.no;
    if (Array.isArray(value) && value.every(isText)) return value.join(', ');
    if (!isText(value)) return JSON.stringify(value);
    return parameters?.find((one) => one.name === name)?.input.kind === 'choice'
      ? words.choice(name, value)
      : value;
  };
  return (
    <dl className="fact-list">
      {Object.entries(paras).map(([name, value]) => (
        <Fragment key={name}>
          <dt>{parameterTitle({ type, name }, language)}</dt>
          <dd>
            {idKindOf(name) === 'cluster' && typeof value === 'number' ? (
              <ClusterOfId id={value} />
            ) : (
              textOf(name, value ?? null)
            )}
          </dd>
        </Fragment>
      ))}
    </dl>
  );
}
