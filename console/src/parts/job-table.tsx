import { Link } from '@tanstack/react-router';
import type { ListedJobJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';
import { ClusterNames } from './cluster-name.tsx';
import { jobTone } from './job-line.tsx';
import { Mark } from './mark.tsx';
import { durationText, Time } from './time.tsx';

export function JobTable({ jobs }: { readonly jobs: readonly ListedJobJson[] }) {
  const words = useWords();
  const states: Readonly<Record<string, string>> = words.job.states;
  if (jobs.length === 0) return <p className="quiet">{words.job.none}</p>;
  return (
    <div className="card table-card jobs">
      <table>
        <thead>
          <tr>
            <th>{words.job.type}</th>
            <th>{words.job.cluster}</th>
            <th>{words.job.state}</th>
            <th className="number">{words.job.took}</th>
            <th>{words.job.who}</th>
            <th>{words.job.began}</th>
          </tr>
        </thead>
        <tbody>
          {jobs.map((job) => (
            <tr key={job.job_id}>
              <td>
                <Link to="/jobs/$job" params={{ job: String(job.job_id) }}>
                  {words.jobTitle(job.job_type)}
                </Link>{' '}
                <span className="quiet">#{job.job_id}</span>
              </td>
              <td>
                <ClusterNames clusters={job.clusters} />
              </td>
              <td>
                <span className="with-mark">
                  <Mark tone={jobTone(job)} size={14} />
                  {states[job.status]}
                  {job.status === 'ongoing' && ` ${String(Math.round(job.progress))} %`}
                </span>
                {job.error !== null && <span className="reason">{job.error.message}</span>}
              </td>
              <td className="number">
                {job.started_at !== null && job.ended_at !== null
                  ? durationText(Date.parse(job.ended_at) - Date.parse(job.started_at), words)
                  : ''}
              </td>
              <td>{job.user_name}</td>
              <td>
                <Time at={job.submitted_at} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
