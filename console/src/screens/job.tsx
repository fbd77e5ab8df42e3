import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { getRouteApi, Link } from '@tanstack/react-router';
import type { JobErrorJson, JobJson, PlanJson } from '../../../src/base/client/index.ts';
import { client } from '../data/client.ts';
import { isReport } from '../data/imports.ts';
import { CheckReport } from '../parts/check-report.tsx';
import { jobQuery, jobsQuery, keys, sessionQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import { ClusterNames } from '../parts/cluster-name.tsx';
import { jobTone } from '../parts/job-line.tsx';
import { Mark } from '../parts/mark.tsx';
import { Loading, Notice, Problem } from '../parts/notices.tsx';
import { JobLog } from '../parts/job-log.tsx';
import { JobParameters } from '../parts/job-parameters.tsx';
import { PlanTree } from '../parts/plan-tree.tsx';
import { durationText, Time, useNow } from '../parts/time.tsx';

const jobRoute = getRouteApi('/jobs/$job');

/** Jobs of older versions have steps without groups. */
function planOf({ plan, steps, job_type: title }: JobJson): PlanJson | null {
  if (plan !== null || steps.length === 0) return plan;
  return {
    kind: 'serial',
    path: '',
    title,
    steps: steps.map((step) => ({ kind: 'step', path: step.path, title: step.title, weight: step.weight })),
  };
}

export function Job() {
  const { job: id } = jobRoute.useParams();
  const { data, error } = useQuery(jobQuery(Number(id)));
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  return <JobPage job={data} />;
}

function JobPage({ job }: { readonly job: JobJson }) {
  const words = useWords();
  const isRunning = job.phase !== 'ended';
  const now = useNow(isRunning);
  const from = Date.parse(job.started_at ?? job.submitted_at);
  const to = job.ended_at === null ? now : Date.parse(job.ended_at);
  const plan = planOf(job);
  const states: Readonly<Record<string, string>> = words.job.states;
  const phases: Readonly<Record<string, string>> = words.job.phases;
  return (
    <section className="page">
      <header className="page-head">
        <div>
          <h1>
            <Mark tone={jobTone(job)} size={22} />
            {words.jobTitle(job.job_type)}
          </h1>
          <p className="quiet">
            {words.job.title(job.job_id)} · {isRunning ? phases[job.phase] : states[job.status]} ·{' '}
            {durationText(Math.max(0, to - from), words)} · {job.user_name} · <Time at={job.submitted_at} />
            <JobClusters id={job.job_id} />
            {job.retry_of !== null && (
              <>
                {' · '}
                <Link to="/jobs/$job" params={{ job: String(job.retry_of) }}>
                  {words.job.retryOf(job.retry_of)}
                </Link>
              </>
            )}
          </p>
        </div>
        <JobButtons job={job} />
      </header>
      <progress className="job-progress" max={100} value={job.progress} aria-label={words.job.progress} />
      {job.error !== null && <Failure error={job.error} />}
      {job.waiting_for.map(({ lock, job_id: holder }) => (
        <Notice key={lock} tone="info">
          <Link to="/jobs/$job" params={{ job: String(holder) }}>
            {words.job.waitsFor(holder)}
          </Link>
        </Notice>
      ))}
      {job.notes.map((note) => (
        <Notice key={note} tone="info">
          {note}
        </Notice>
      ))}
      {isReport(job.attachment) && <CheckReport report={job.attachment} />}
      <section className="card">
        <h2>{words.job.steps}</h2>
        {plan === null ? (
          <p className="quiet">{words.job.noPlan}</p>
        ) : (
          <PlanTree
            plan={plan}
            progress={{
              job: job.job_id,
              from,
              to,
              steps: new Map(job.steps.map((step) => [step.path, step])),
            }}
          />
        )}
      </section>
      <section className="card">
        <JobLog job={job.job_id} title={words.job.title(job.job_id)} isRunning={isRunning} />
      </section>
      <details className="card">
        <summary>{words.job.parameters}</summary>
        <JobParameters job={job} />
      </details>
    </section>
  );
}

/** Only the list of jobs has the names of their clusters. */
function JobClusters({ id }: { readonly id: number }) {
  const clusters = useQuery(jobsQuery({ before: id + 1, limit: 1 })).data?.jobs[0]?.clusters ?? [];
  if (clusters.length === 0) return null;
  return (
    <>
      {' · '}
      <ClusterNames clusters={clusters} />
    </>
  );
}

function Failure({ error }: { readonly error: JobErrorJson }) {
  const [meaning, hint] = useWords().errorText(error.kind) ?? [null, error.hint];
  return (
    <Notice tone="bad">
      <strong>{error.message}</strong>
      {meaning !== null && <p>{meaning}</p>}
      <p className="quiet">{hint}</p>
    </Notice>
  );
}

function JobButtons({ job }: { readonly job: JobJson }) {
  const words = useWords();
  const queries = useQueryClient();
  const navigate = jobRoute.useNavigate();
  const { job_id: id, phase, status } = job;
  const mayChange = useQuery(sessionQuery).data?.role !== 'viewer';
  const cancel = useMutation({
    mutationFn: () => client.cancel(id),
    onSuccess: () => queries.invalidateQueries({ queryKey: keys.job(id) }),
  });
  const retry = useMutation({
    mutationFn: () => client.retry(id),
    onSuccess: (next) => navigate({ to: '/jobs/$job', params: { job: String(next.job_id) } }),
  });
  const problem = cancel.error ?? retry.error;
  return (
    <div className="buttons">
      {phase !== 'ended' && (
        <button
          type="button"
          className="danger"
          disabled={!mayChange || !job.cancellable || cancel.isPending}
          title={
            job.cancellable
              ? undefined
              : job.cancel_requested
                ? words.job.cancelling
                : words.job.notCancellable
          }
          onClick={() => cancel.mutate()}
        >
          {words.job.cancel}
        </button>
      )}
      {status === 'failed' && (
        <button
          type="button"
          className="primary"
          disabled={!mayChange || retry.isPending}
          onClick={() => retry.mutate()}
        >
          {words.job.retry}
        </button>
      )}
      {problem !== null && <Problem error={problem} title={words.job.notPossible} />}
    </div>
  );
}
