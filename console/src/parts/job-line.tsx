import type { Tone } from '../data/tone.ts';
import { Link } from '@tanstack/react-router';
import type { JobSummaryJson, ListedJobJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';
import { Mark } from './mark.tsx';

export function jobTone({ status, phase }: Pick<JobSummaryJson, 'status' | 'phase'>): Tone {
  if (status === 'failed') return 'bad';
  if (status === 'done') return 'good';
  if (phase === 'undoing') return 'warn';
  return phase === 'queued' ? 'idle' : 'info';
}

export function JobLine({ job }: { readonly job: ListedJobJson }) {
  const words = useWords();
  return (
    <Link to="/jobs/$job" params={{ job: String(job.job_id) }} className="job-line">
      <Mark tone={jobTone(job)} />
      <span>
        {words.jobTitle(job.job_type)}{' '}
        <span className="quiet">{job.clusters?.flatMap(({ name }) => name ?? []).join(', ')}</span>
      </span>
      <progress max={100} value={job.progress} aria-label={words.job.progress} />
      <span className="number">{Math.round(job.progress)} %</span>
    </Link>
  );
}
