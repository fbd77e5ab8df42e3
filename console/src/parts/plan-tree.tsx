import type { Tone } from '../data/tone.ts';
import type { PlanJson, StepJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';
import { JobLog } from './job-log.tsx';
import { Mark } from './mark.tsx';
import { durationText } from './time.tsx';

/** Times and results of the steps; missing in a preview. */
export interface Progress {
  readonly job: number;
  readonly steps: ReadonlyMap<string, StepJson>;
  /** Milliseconds since 1970. */
  readonly from: number;
  readonly to: number;
}

const tones: Readonly<Record<string, Tone>> = {
  waiting: 'idle',
  running: 'info',
  done: 'good',
  failed: 'bad',
  undoing: 'warn',
  undone: 'warn',
  undo_failed: 'bad',
  skipped: 'idle',
};

/** All steps of a job in their groups, also future ones. Bars show when each step ran. */
export function PlanTree({ plan, progress }: { readonly plan: PlanJson; readonly progress?: Progress }) {
  return (
    <ol className="plan">
      <PlanPart part={plan} progress={progress} />
    </ol>
  );
}

function PlanPart({ part, progress }: { readonly part: PlanJson; readonly progress: Progress | undefined }) {
  const words = useWords();
  switch (part.kind) {
    case 'point_of_no_return':
      return <li className="point">{words.job.pointOfNoReturn}</li>;
    case 'step':
      return <StepLine title={part.title} step={progress?.steps.get(part.path)} progress={progress} />;
    case 'serial':
    case 'parallel':
      return (
        <li className={`group ${part.kind}`}>
          <details open>
            <summary>
              {part.title}
              {part.kind === 'parallel' && part.steps.length > 1 && (
                <span className="quiet"> · {words.job.parallel}</span>
              )}
            </summary>
            <ol>
              {part.steps.map((each, index) => (
                <PlanPart key={'path' in each ? each.path : index} part={each} progress={progress} />
              ))}
            </ol>
          </details>
        </li>
      );
  }
}

function StepLine(props: {
  readonly title: string;
  readonly step: StepJson | undefined;
  readonly progress: Progress | undefined;
}) {
  const words = useWords();
  const { title, step, progress } = props;
  const states: Readonly<Record<string, string>> = words.job.steps_;
  return (
    <li className={`step ${step?.state ?? 'planned'}`}>
      {step === undefined ? <span className="dot" /> : <Mark tone={tones[step.state] ?? 'idle'} size={14} />}
      <span className="step-title">
        {title}
        {step !== undefined && <span className="hidden">: {states[step.state] ?? step.state}</span>}
        {step !== undefined && step.attempt > 1 && (
          <span className="quiet"> ({words.job.attempt(step.attempt)})</span>
        )}
        <RowsDone step={step} />
        {typeof step?.reason === 'string' && <span className="reason">{step.reason}</span>}
        {progress !== undefined && typeof step?.started_at === 'string' && (
          <JobLog job={progress.job} step={step.path} title={title} isRunning={step.ended_at === null} />
        )}
      </span>
      {step !== undefined && progress !== undefined && <Bar step={step} progress={progress} />}
    </li>
  );
}

function RowsDone({ step }: { readonly step: StepJson | undefined }) {
  const words = useWords();
  if (step?.work?.unit !== 'rows') return null;
  const { doing, done, total } = step.work;
  return <span className="quiet"> · {total === 0 ? doing : `${doing}: ${words.job.rows(done, total)}`}</span>;
}

/** The time of a step within the time of the whole job. */
function Bar({ step, progress }: { readonly step: StepJson; readonly progress: Progress }) {
  const words = useWords();
  const took = spanOf(step, progress);
  if (took === null) return null;
  return (
    <>
      <span className="bar">
        <span
          className={tones[step.state] ?? 'idle'}
          style={{ left: `${String(took.left)}%`, width: `${String(took.width)}%` }}
        />
      </span>
      <span className="number">{durationText(took.milliseconds, words)}</span>
    </>
  );
}

function spanOf(step: StepJson, { from, to }: Progress) {
  if (step.started_at === null) return null;
  const began = Date.parse(step.started_at);
  const ended = step.ended_at === null ? to : Date.parse(step.ended_at);
  const whole = Math.max(1, to - from);
  return {
    left: (100 * (began - from)) / whole,
    width: Math.max(0.6, (100 * (ended - began)) / whole),
    milliseconds: Math.max(0, ended - began),
  };
}
