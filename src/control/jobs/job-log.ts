import type { JobEvent, JobChangedEvent, StepChangedEvent } from './job-event.ts';

/** A line of the log of a job. */
export interface JobLine {
  readonly at: Date;
  /** The path of a step, or `prepare`; null: the whole job. */
  readonly path: string | null;
  /** `manager`, or the machine that was asked to do this. */
  readonly source: string;
  readonly text: string;
}

function ofJob({ phase, status, error, cancelRequested, cancellable }: JobChangedEvent): string {
  const why = error === null ? '' : `: ${error.message}`;
  switch (phase) {
    case 'queued':
      return 'submitted';
    case 'forward':
      if (cancelRequested) return 'cancelled by a request';
      return cancellable ? 'begins' : 'passes its point of no return';
    case 'undoing':
      return `is undone${why}`;
    case 'ended':
      return status + why;
  }
}

function ofStep({ state, attempt, reason }: StepChangedEvent, isNewAttempt: boolean): string | null {
  const why = reason === null ? '' : `: ${reason}`;
  switch (state) {
    case 'running':
      if (isNewAttempt) return attempt === 1 ? 'begins' : `begins again, attempt ${String(attempt)}`;
      return `attempt ${String(attempt)} has failed${why}`;
    case 'done':
    case 'undone':
      return state;
    case 'undoing':
      return 'is undone';
    case 'failed':
      return `failed${why}`;
    case 'undo_failed':
      return `could not be undone${why}`;
    case 'waiting':
    case 'skipped':
      return null;
  }
}

/** The events of a job as lines for people. Give it all events, oldest first. */
export function* jobLines(events: Iterable<JobEvent>): Generator<JobLine> {
  const attempts = new Map<string, number>();
  for (const event of events) {
    const { at } = event;
    switch (event.type) {
      case 'job':
        yield { at, path: null, source: 'manager', text: ofJob(event) };
        break;
      case 'step': {
        const { path, attempt } = event;
        const text = ofStep(event, attempts.get(path) !== attempt);
        attempts.set(path, attempt);
        if (text !== null) yield { at, path, source: 'manager', text };
        break;
      }
      case 'note':
        yield { at, path: event.path, source: 'manager', text: event.text };
        break;
      case 'line':
        yield { at, path: event.path, source: event.source, text: event.text };
        break;
    }
  }
}
