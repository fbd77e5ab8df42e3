import type { EventBodyJson } from '../../core/api/event-json.ts';
import type { JobChange } from '../../jobs/environment.ts';

/** The cluster that a job has locked. */
function clusterOf(locks: readonly string[]): number | null {
  const [, id] = locks.map((lock) => /^cluster:(\d+)$/.exec(lock)).find((match) => match !== null) ?? [];
  return id === undefined ? null : Number(id);
}

/** The events of a job for the log of the installation. */
export function jobChanges({ job, locks, events }: JobChange): readonly EventBodyJson[] {
  const { clusters } = job;
  const [only = null] = clusters?.length === 1 ? clusters : [];
  const concerned = {
    cluster_id: clusterOf(locks) ?? only,
    ...(clusters !== null && clusters.length > 1 && { clusters }),
  };
  return events.flatMap((event): readonly EventBodyJson[] => {
    switch (event.type) {
      case 'job':
        return [
          {
            type: 'job',
            ...concerned,
            job_id: job.id,
            job_type: job.jobType,
            status: event.status,
            phase: event.phase,
            error: event.error?.message ?? null,
          },
        ];
      case 'step': {
        const { path, title, state, progress } = event;
        return [{ type: 'step', ...concerned, job_id: job.id, path, title, state, progress }];
      }
      case 'note':
      case 'line':
        return [];
    }
  });
}
