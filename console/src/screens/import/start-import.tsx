import { useMutation, useQuery } from '@tanstack/react-query';
import { useNavigate } from '@tanstack/react-router';
import { useState, type FormEvent } from 'react';
import { client } from '../../data/client.ts';
import { isReport } from '../../data/imports.ts';
import type { JobType, Parameter } from '../../data/job-types.ts';
import { jobQuery } from '../../data/queries.ts';
import { parasOf, type Values } from '../../data/request.ts';
import { useWords } from '../../data/settings.tsx';
import { CheckReport, hasObstacles } from '../../parts/check-report.tsx';
import { Notice, Problem } from '../../parts/notices.tsx';
import { ParameterField } from '../../parts/parameter-field.tsx';

const pollMs = 1000;
const isMain = ({ name }: Parameter): boolean => name === 'from' || name === 'password';

/** The job of a check until its end, and the report. */
function useCheck(id: number | undefined) {
  const { data: job } = useQuery({
    ...jobQuery(id ?? 0),
    enabled: id !== undefined,
    refetchInterval: ({ state }) => state.data?.phase !== 'ended' && pollMs,
  });
  const attachment = job?.attachment ?? null;
  return {
    isRunning: id !== undefined && job?.phase !== 'ended',
    error: job?.error ?? null,
    report: isReport(attachment) ? attachment : null,
  };
}

/** The form of a new import. It can be started when the check of exactly these values has passed. */
export function StartImport({ cluster, type }: { readonly cluster: number; readonly type: JobType }) {
  const { import: words, order } = useWords();
  const [values, setValues] = useState<Values>({ cluster_id: String(cluster) });
  const navigate = useNavigate();
  const submit = async (jobType: string, given: Values): Promise<number> => {
    const reply = await client.submit({ job_type: jobType, paras: { ...parasOf(type, given) } });
    return 'job_id' in reply ? reply.job_id : 0;
  };
  const check = useMutation({ mutationFn: (given: Values) => submit('check_import', given) });
  const start = useMutation({
    mutationFn: () => submit(type.name, values),
    onSuccess: (job) => navigate({ to: '/jobs/$job', params: { job: String(job) }, search: {} }),
  });
  const { isRunning, error, report } = useCheck(check.data);
  const mayStart = report !== null && !hasObstacles(report) && check.variables === values;
  const field = (parameter: Parameter) => (
    <ParameterField
      key={parameter.name}
      parameter={parameter}
      value={values[parameter.name] ?? ''}
      cluster={String(cluster)}
      onChange={(value) => setValues({ ...values, [parameter.name]: value })}
    />
  );
  const beginCheck = (event: FormEvent): void => {
    event.preventDefault();
    check.mutate(values);
  };
  const refusal = check.error ?? start.error;
  return (
    <form className="card stack" onSubmit={beginCheck}>
      <h2>{words.start}</h2>
      <p className="quiet">{words.lead}</p>
      {type.parameters.filter(isMain).map(field)}
      <details>
        <summary>{order.more}</summary>
        {type.parameters.filter((one) => !isMain(one) && one.name !== 'cluster_id').map(field)}
      </details>
      <div className="buttons">
        <button
          type="submit"
          className={mayStart ? undefined : 'primary'}
          disabled={check.isPending || isRunning}
        >
          {words.check}
        </button>
        <button
          type="button"
          className={mayStart ? 'primary' : undefined}
          disabled={!mayStart || start.isPending}
          onClick={() => start.mutate()}
        >
          {words.begin}
        </button>
      </div>
      <div aria-live="polite">
        {isRunning && <Notice tone="info">{words.checking}</Notice>}
        {refusal !== null && <Problem error={refusal} title={order.refused} form={type.form} />}
        {error !== null && (
          <Problem error={new Error(`${error.message}. ${error.hint}`)} title={words.impossible} />
        )}
        {report !== null && <CheckReport report={report} />}
      </div>
    </form>
  );
}
