import type { JobJson, StepJson } from '../../base/core/api/rest-types.ts';
import { printable } from '../../base/core/printable.ts';
import { pause } from '../../base/core/timing.ts';
import { duringElection } from './during-election.ts';
import type { ManagerApi } from './manager-api.ts';
import { remark, type Terminal } from './terminal.ts';

export interface WatchOptions {
  readonly api: ManagerApi;
  readonly terminal: Terminal;
  /** Aborted when the user presses Ctrl-C. */
  readonly signal: AbortSignal;
  /** No output. */
  readonly quiet?: boolean;
}

/** Displays the state of a job. */
interface ProgressDisplay {
  show(job: JobJson): void;
  end(job: JobJson): void;
}

const silent: ProgressDisplay = { show: () => undefined, end: () => undefined };

/** In ms; minimum interval between two requests while steps change quickly. */
const pollMs = 200;

/** In ms; interval while no step changes. */
const quietPollMs = 2000;

/** Errors are ignored here: the event stream reports a lost manager. */
async function pollSlowly(poll: () => Promise<unknown>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await pause(quietPollMs, signal);
    if (!signal.aborted) await poll().catch(() => undefined);
  }
}

/** Watches a job until its end and shows its progress on stderr. Returns the ended job. */
export async function watchJob(id: number, options: WatchOptions): Promise<JobJson> {
  const { api, terminal, signal } = options;
  const display =
    options.quiet === true
      ? silent
      : terminal.interactive
        ? new LiveDisplay(terminal)
        : new LineDisplay(terminal);
  let shown = Number.NEGATIVE_INFINITY;
  const poll = async (everyMs: number): Promise<boolean> => {
    if (performance.now() - shown < everyMs) return true;
    shown = performance.now();
    const job = await api.job(id);
    if (job.phase === 'ended') return false;
    display.show(job);
    return true;
  };
  const watched = new AbortController();
  // Needed for steps that copy data for hours, because they create no events.
  const polling = pollSlowly(() => poll(quietPollMs), watched.signal);
  try {
    for await (const _event of api.watch(id, { signal }))
      if (!(await duringElection(signal, () => poll(pollMs)))) break;
  } finally {
    watched.abort();
    await polling;
  }
  signal.throwIfAborted();
  const ended = await duringElection(signal, () => api.job(id));
  display.end(ended);
  return ended;
}

/** The result of a job in one line. */
export function outcomeLine(job: JobJson): string {
  const what = `job ${String(job.job_id)} ${job.job_type}`;
  if (job.status === 'done') return `${what}: done${durationText(job)}`;
  const reason = job.error === null ? '' : `: ${job.error.message} (${String(job.error.code)})`;
  return `${what}: ${job.status}${durationText(job)}${reason}`;
}

function durationText(job: JobJson): string {
  if (job.started_at === null || job.ended_at === null) return '';
  const seconds = (Date.parse(job.ended_at) - Date.parse(job.started_at)) / 1000;
  return ` in ${seconds.toFixed(1)} s`;
}

export function waitingText(job: JobJson): string {
  return job.waiting_for
    .map(({ lock, job_id: holder }) => `waiting for ${lock}, held by job ${String(holder)}`)
    .join('; ');
}

function stepLine(step: StepJson): string {
  const attempt = step.attempt > 1 ? ` (attempt ${String(step.attempt)})` : '';
  const reason = step.reason === null ? '' : `: ${step.reason}`;
  return printable(`${step.state.padEnd(8)} ${step.title}${attempt}${workText(step)}${reason}`);
}

const megabyte = 1024 * 1024;

function workText({ work }: StepJson): string {
  if (work === null) return '';
  const { doing, done, total } = work;
  if (total === 0) return ` (${doing})`;
  if (work.unit === 'rows') return ` (${doing}: ${String(done)} of about ${String(total)} rows)`;
  return ` (${doing}: ${(done / megabyte).toFixed(0)} of ${(total / megabyte).toFixed(0)} MiB)`;
}

/** For logs and pipes: prints a line for each change of a step. */
class LineDisplay implements ProgressDisplay {
  private readonly terminal: Terminal;
  private readonly seen = new Map<string, string>();
  private notes = 0;
  private waiting = '';

  constructor(terminal: Terminal) {
    this.terminal = terminal;
  }

  show(job: JobJson): void {
    const waiting = waitingText(job);
    if (waiting !== '' && waiting !== this.waiting) remark(this.terminal, waiting);
    this.waiting = waiting;
    for (const step of job.steps) {
      const state = `${step.state} ${String(step.attempt)} ${step.reason ?? ''}`;
      const before = this.seen.get(step.path);
      this.seen.set(step.path, state);
      if (state !== before && step.state !== 'waiting') remark(this.terminal, stepLine(step));
    }
    for (const note of job.notes.slice(this.notes)) remark(this.terminal, printable(`note     ${note}`));
    this.notes = job.notes.length;
  }

  end(job: JobJson): void {
    this.show(job);
    remark(this.terminal, printable(outcomeLine(job)));
  }
}

const barWidth = 30;
const shownSteps = 12;
const escape = '\u001B[';

/** For terminals: draws a progress bar and the running steps over the former output. */
class LiveDisplay implements ProgressDisplay {
  private readonly terminal: Terminal;
  private drawn = 0;

  constructor(terminal: Terminal) {
    this.terminal = terminal;
  }

  show(job: JobJson): void {
    const columns = this.terminal.columns();
    this.draw(
      this.picture(job).map((line) =>
        Array.from(printable(line))
          .slice(0, columns - 1)
          .join(''),
      ),
    );
  }

  end(job: JobJson): void {
    const failed = job.steps.filter((step) => step.state === 'failed' || step.state === 'undo_failed');
    const notes = job.notes.map((note) => `note     ${note}`);
    // Without cutting lines: the final output may wrap, but lines that are redrawn may not.
    this.draw([...failed.map(stepLine), ...notes, outcomeLine(job)].map(printable));
  }

  private picture(job: JobJson): readonly string[] {
    const full = Math.round((job.progress / 100) * barWidth);
    const bar = `${'#'.repeat(full)}${'.'.repeat(barWidth - full)}`;
    const doing = job.phase === 'undoing' ? 'undoing' : waitingText(job);
    const active = job.steps.filter((step) => ['running', 'undoing', 'failed'].includes(step.state));
    return [
      `job ${String(job.job_id)} ${job.job_type} [${bar}] ${String(Math.round(job.progress))}% ${doing}`,
      ...active.slice(0, shownSteps).map((step) => `  ${stepLine(step)}`),
      ...(active.length > shownSteps ? [`  and ${String(active.length - shownSteps)} more steps`] : []),
    ];
  }

  private draw(lines: readonly string[]): void {
    const up = this.drawn === 0 ? '' : `${escape}${String(this.drawn)}A`;
    this.terminal.stderr.write(`${up}${escape}0J${lines.join('\n')}\n`);
    this.drawn = lines.length;
  }
}
