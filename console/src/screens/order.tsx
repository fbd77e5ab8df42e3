import { getRouteApi } from '@tanstack/react-router';
import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { useDeferredValue, useEffect, useState, type FormEvent } from 'react';
import type { AnswerJson, PreviewJson } from '../../../src/base/client/index.ts';
import { plainText, type Form } from '../../../src/base/core/titles/plain-words.ts';
import { client } from '../data/client.ts';
import type { JobType, Parameter } from '../data/job-types.ts';
import { previewQuery } from '../data/preview.ts';
import { jobTypesQuery, keys } from '../data/queries.ts';
import { commandLine, curlLine, parasOf, type Values } from '../data/request.ts';
import { useSettings, useWords } from '../data/settings.tsx';
import { useTopology } from '../data/topology.ts';
import { CopyLine } from '../parts/copy.tsx';
import { Loading, Notice, Problem } from '../parts/notices.tsx';
import { ClusterList, ParameterField } from '../parts/parameter-field.tsx';
import { PlanTree } from '../parts/plan-tree.tsx';
import { durationText } from '../parts/time.tsx';

const orderRoute = getRouteApi('/do/$type');

/** The page of a job type: its parameters, with a preview beside them. Created from the schema only. */
export function Order() {
  const words = useWords();
  const { type: name } = orderRoute.useParams();
  const given = orderRoute.useSearch();
  const { data, error } = useQuery(jobTypesQuery);
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  const type = data.get(name);
  if (type === undefined) {
    return (
      <section className="page">
        <Notice tone="warn">{words.order.unknown(name)}</Notice>
      </section>
    );
  }
  return <OrderForm key={name} type={type} given={given} />;
}

/** In ms; the preview waits this long after the last key. */
const typingMs = 350;

function useSettled(values: Values): Values {
  const [settled, setSettled] = useState(values);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(values), typingMs);
    return () => clearTimeout(timer);
  }, [values]);
  return useDeferredValue(settled);
}

const onlyForOldClients = /^(Has no effect|The old name of)/;

function OrderForm({ type, given }: { readonly type: JobType; readonly given: Values }) {
  const { words, language } = useSettings();
  const [values, setValues] = useState(given);
  const settled = useSettled(values);
  const paras = parasOf(type, settled);
  const needed = type.parameters.filter(({ required }) => required);
  const isComplete = needed.every(({ name }) => name in paras);
  const preview = useQuery({
    ...previewQuery(type.name, paras),
    enabled: type.kind !== 'question' && isComplete,
    placeholderData: (before) => before,
  });
  const navigate = orderRoute.useNavigate();
  const queries = useQueryClient();
  const submit = useMutation({
    mutationFn: () => client.submit({ job_type: type.name, paras: { ...parasOf(type, values) } }),
    onSuccess: (reply) => {
      if (type.kind !== 'question') void queries.invalidateQueries({ queryKey: keys.topology });
      if ('job_id' in reply)
        void navigate({ to: '/jobs/$job', params: { job: String(reply.job_id) }, search: {} });
    },
  });
  const field = (parameter: Parameter) => (
    <ParameterField
      key={parameter.name}
      parameter={parameter}
      value={values[parameter.name] ?? ''}
      cluster={values['cluster_id'] ?? ''}
      onChange={(value) => setValues({ ...values, [parameter.name]: value })}
    />
  );
  // Other optional parameters are folded away.
  const isShown = (name: string, required: boolean): boolean => required || name in given;
  const shown = type.parameters.filter(({ name, required }) => isShown(name, required));
  const others = type.parameters.filter(
    ({ name, required, description }) => !isShown(name, required) && !onlyForOldClients.test(description),
  );
  const start = (event: FormEvent): void => {
    event.preventDefault();
    submit.mutate();
  };
  return (
    <section className="page wide">
      <header>
        <h1>{words.jobTitle(type.name)}</h1>
        <p className="lead">{plainText(words.jobType(type.name, type.summary), type.form, language)}</p>
      </header>
      <form className="order" onSubmit={start}>
        <ClusterList />
        <div className="card">
          {shown.map(field)}
          {others.length > 0 && (
            <details open={shown.every(({ input }) => input.kind === 'reference')}>
              <summary>{words.order.more}</summary>
              {others.map(field)}
            </details>
          )}
        </div>
        <div className="card order-preview" aria-live="polite">
          {type.kind !== 'question' && isComplete && (
            <Preview form={type.form} preview={preview.data} error={preview.error} />
          )}
          <Starting
            type={type}
            values={values}
            isPossible={isComplete && preview.error === null}
            isPending={submit.isPending}
          />
          {submit.error !== null && (
            <Problem error={submit.error} title={words.order.refused} form={type.form} />
          )}
          {submit.data !== undefined && !('job_id' in submit.data) && <Answer answer={submit.data} />}
          <h3>{words.order.same}</h3>
          <CopyLine text={commandLine(type, paras)} />
          <CopyLine text={curlLine(type, paras)} />
        </div>
      </form>
    </section>
  );
}

function Preview({
  form,
  preview,
  error,
}: {
  readonly form: Form;
  readonly preview: PreviewJson | undefined;
  readonly error: unknown;
}) {
  const words = useWords();
  if (error !== null) return <Problem error={error} title={words.order.refused} form={form} />;
  if (preview === undefined) return <Loading />;
  const { plan, notes, waiting_for: waiting, expected_seconds: seconds } = preview;
  return (
    <>
      <h2>{words.order.preview}</h2>
      {seconds !== null && (
        <p className="quiet">{words.order.expected(durationText(seconds * 1000, words))}</p>
      )}
      {waiting.map(({ lock, job_id: job }) => (
        <Notice key={lock} tone="info">
          {words.job.waitsFor(job)}
        </Notice>
      ))}
      {notes.map((note) => (
        <Notice key={note} tone="info">
          {note}
        </Notice>
      ))}
      {plan !== null && <PlanTree plan={plan} />}
    </>
  );
}

const destroys = /^(delete|del)_(cluster|shard|node|comp|backup|table)/;

/** Before data are deleted, the user must type the name of the object. */
function useNameToType({ name }: JobType, values: Values): string | null {
  const { data } = useTopology();
  if (!destroys.test(name)) return null;
  const cluster = data?.clusters.find(
    ({ cluster_id: id, cluster_name: own }) =>
      String(id) === values['cluster_id'] || own === values['cluster_name'],
  );
  return cluster?.nick_name || (values['cluster_name'] ?? values['name'] ?? name.split('_')[0] ?? name);
}

interface StartingProps {
  readonly type: JobType;
  readonly values: Values;
  readonly isPossible: boolean;
  readonly isPending: boolean;
}

function Starting({ type, values, isPossible, isPending }: StartingProps) {
  const words = useWords();
  const name = useNameToType(type, values);
  const [typed, setTyped] = useState('');
  const isConfirmed = name === null || typed.trim() === name;
  const text = type.kind === 'question' ? words.order.ask : words.order.start;
  return (
    <div className="starting">
      {name !== null && (
        <label className="confirm">
          {words.order.typeName(name)}
          <input value={typed} autoComplete="off" onChange={(event) => setTyped(event.target.value)} />
        </label>
      )}
      <button
        type="submit"
        className={name === null ? 'primary' : 'danger'}
        disabled={!isPossible || !isConfirmed || isPending}
      >
        {isPending ? words.order.starting : text}
      </button>
    </div>
  );
}

function Answer({ answer }: { readonly answer: AnswerJson }) {
  const words = useWords();
  // JSON would show a file as one line.
  const members = Object.entries(answer.attachment ?? {});
  const files = members.flatMap(([name, value]) =>
    typeof value === 'string' && value.includes('\n') ? [{ name, value }] : [],
  );
  const others = members.filter(([name]) => files.every((file) => file.name !== name));
  return (
    <Notice tone="good">
      <strong>{words.order.done}</strong>
      {files.map(({ name, value }) => (
        <CopyLine key={name} text={value} />
      ))}
      {answer.attachment !== null && <pre>{JSON.stringify(Object.fromEntries(others), null, 2)}</pre>}
    </Notice>
  );
}
