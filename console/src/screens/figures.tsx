import { useQuery } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import { useMemo, useState, type ReactNode } from 'react';
import type { ClusterMapJson, SeriesGapJson, SeriesJson } from '../../../src/base/client/index.ts';
import { figures as knownFigures, type Figure } from '../../../src/base/core/figures.ts';
import { chartPlan, type ChartPlan, type PlannedChart } from '../data/chart-plans.ts';
import { failoversQuery, jobsQuery } from '../data/queries.ts';
import { seriesQuery, spans, type Span } from '../data/series.ts';
import { useSettings, useWords } from '../data/settings.tsx';
import { clockText, type TimeAxis } from '../parts/chart-scale.ts';
import { jobTone } from '../parts/job-line.tsx';
import { LineChart, type ChartLine, type ChartMark } from '../parts/line-chart.tsx';
import { Mark } from '../parts/mark.tsx';
import { Loading, Problem } from '../parts/notices.tsx';

interface FiguresProps {
  readonly cluster: ClusterMapJson;
  /** The selected node, for example `s4`; undefined: the whole cluster. */
  readonly chosen: string | undefined;
  readonly hours: Span;
  readonly onHours: (hours: Span) => void;
}

const mostLines = 6;
const mostNotes = 8;

/** Charts of a node or a cluster, with the events of the same time. */
export function Figures({ cluster, chosen, hours, onHours }: FiguresProps) {
  const words = useWords();
  const plan = useMemo(() => chartPlan(cluster, chosen, words), [cluster, chosen, words]);
  const lines = plan.charts.flatMap((chart) => chart.lines);
  const nodes = [...new Set(lines.map(({ node }) => node))];
  const wanted = [...new Set(['up', ...lines.map(({ figure }) => figure)])];
  const { data, error } = useQuery(seriesQuery(nodes, wanted, hours));
  return (
    <section className="card figures">
      <header className="figures-head">
        <h2>
          {words.figures.title}: {plan.title}
        </h2>
        <fieldset className="segmented">
          <legend className="hidden">{words.figures.span}</legend>
          {spans.map((span) => (
            <button key={span} type="button" aria-pressed={span === hours} onClick={() => onHours(span)}>
              {words.figures.hours(span)}
            </button>
          ))}
        </fieldset>
      </header>
      {data === undefined && (error === null ? <Loading /> : <Problem error={error} />)}
      {data !== undefined && <Charts cluster={cluster} plan={plan} series={data} />}
    </section>
  );
}

/** The lines with the highest values, or the lowest ones where low values matter. */
function filledLines({ lines }: PlannedChart, series: SeriesJson): readonly ChartLine[] {
  const found = lines.flatMap(({ node, figure, label }) => {
    const { [figure]: values = [], up = [] } = series.nodes.find((one) => one.node === node)?.figures ?? {};
    const isDown = up.findLast((value) => value !== null) === 0 && values[up.lastIndexOf(0)] === null;
    const numbers = values.filter((value) => value !== null);
    const known: Readonly<Record<string, Figure>> = { ...knownFigures.machine, ...knownFigures.storage };
    const isLowest = known[figure]?.keeps === 'lowest';
    const weight = isLowest ? -Math.min(...numbers) : Math.max(...numbers);
    return numbers.length === 0 ? [] : [{ label, values, isDown, weight }];
  });
  if (found.length <= mostLines) return found;
  return found.toSorted((one, other) => other.weight - one.weight).slice(0, mostLines);
}

interface ChartsProps {
  readonly cluster: ClusterMapJson;
  readonly plan: ChartPlan;
  readonly series: SeriesJson;
}

function Charts({ cluster, plan, series }: ChartsProps) {
  const words = useWords();
  const { zone } = useSettings();
  const [point, setPoint] = useState<number | null>(null);
  const axis = useMemo<TimeAxis>(
    () => ({ from: Date.parse(series.from), stepMs: series.step_seconds * 1000, points: series.points }),
    [series],
  );
  const charts = useMemo(
    () => plan.charts.map((chart) => ({ ...chart, lines: filledLines(chart, series) })),
    [plan, series],
  );
  const notes = useNotes(cluster, plan, series, axis);
  if (charts.every(({ lines }) => lines.length === 0) && notes.length === 0)
    return <p className="quiet">{words.figures.none}</p>;
  const time = axis.from + (point ?? axis.points - 1) * axis.stepMs;
  const clock = point === null ? words.common.now : clockText(time, zone, { seconds: true });
  return (
    <>
      <div className="moment">
        <span aria-hidden="true">{words.figures.moment}</span>
        <input
          type="range"
          min={0}
          max={axis.points - 1}
          value={point ?? axis.points - 1}
          aria-label={words.figures.moment}
          aria-valuetext={clock}
          onChange={(event) => setPoint(Number(event.target.value))}
          onBlur={() => setPoint(null)}
        />
        <span className="moment-time number" aria-hidden="true">
          {clock}
        </span>
      </div>
      <div className="chart-grid">
        {charts.map(({ title, unit, lines }) =>
          lines.length === 0 ? null : (
            <LineChart
              key={title}
              title={title}
              unit={unit}
              lines={lines}
              axis={axis}
              marks={notes}
              point={point}
              onPoint={setPoint}
            />
          ),
        )}
      </div>
      {notes.length > 0 && (
        <>
          <h3>{words.figures.notes}</h3>
          <ul className="chart-notes">
            {notes
              .slice(-mostNotes)
              .toReversed()
              .map(({ key, from, to, tone, text }) => (
                <li key={key}>
                  <Mark tone={tone} size={14} />
                  <span className="time">
                    {clockText(from, zone, { seconds: true })}
                    {to > from && ` – ${clockText(to, zone, { seconds: true })}`}
                  </span>
                  <span>{text}</span>
                </li>
              ))}
          </ul>
        </>
      )}
    </>
  );
}

interface Note extends ChartMark {
  readonly text: ReactNode;
}

/** Failovers, jobs and gaps in the time of the charts, oldest first. */
function useNotes(
  cluster: ClusterMapJson,
  plan: ChartPlan,
  series: SeriesJson,
  { from: begin, stepMs, points }: TimeAxis,
): readonly Note[] {
  const words = useWords();
  const id = String(cluster.cluster_id);
  const failovers = useQuery(failoversQuery(cluster.cluster_id)).data ?? [];
  const jobs = useQuery(jobsQuery({ cluster: cluster.cluster_id })).data?.jobs ?? [];
  const kinds: Readonly<Record<string, string>> = words.failover.types;
  const machines = new Set(
    [...cluster.comps, ...cluster.shards.flatMap(({ nodes }) => nodes)].map(({ hostaddr }) => hostaddr),
  );
  /** For a cluster, a silent machine is named once, and not with each of its nodes. */
  const isOfInterest = (node: string, reason: SeriesGapJson['reason']): boolean =>
    reason === 'down' || (reason === 'no_answer' && machines.has(node));
  const notes: readonly Note[] = [
    ...failovers.flatMap(({ task, shard_id: shard, switch_type: type, steps: [first] }): readonly Note[] => {
      if (first === undefined) return [];
      const name = cluster.shards.find(({ shard_id: one }) => one === shard)?.shard_name ?? '';
      const text = (
        <Link to="/clusters/$cluster" params={{ cluster: id }} search={{ tab: 'failovers', task }}>
          {kinds[type] ?? type} {name}
        </Link>
      );
      const at = Date.parse(first.at);
      return [{ key: task, from: at, to: at, tone: 'warn', isGap: false, text }];
    }),
    ...jobs.flatMap((job): readonly Note[] => {
      const at = Date.parse(job.started_at ?? job.submitted_at);
      const text = (
        <Link to="/jobs/$job" params={{ job: String(job.job_id) }}>
          {words.job.title(job.job_id)}: {words.jobTitle(job.job_type)}
        </Link>
      );
      return [{ key: `job ${String(job.job_id)}`, from: at, to: at, tone: jobTone(job), isGap: false, text }];
    }),
    ...series.nodes.flatMap(({ node, gaps }) =>
      gaps
        .filter(({ reason }) => node === plan.node || (plan.node === null && isOfInterest(node, reason)))
        .map(({ from, to, reason, detail }): Note => ({
          key: `${node} ${from}`,
          from: Date.parse(from),
          to: Date.parse(to),
          tone: reason === 'not_recorded' ? 'idle' : 'bad',
          isGap: plan.node !== null,
          text: (
            <>
              {plan.node === null && `${node}: `}
              {words.figures.gaps[reason]} <span className="quiet">{detail}</span>
            </>
          ),
        })),
    ),
  ];
  const end = begin + stepMs * points;
  return notes
    .filter(({ from, to }) => to >= begin && from <= end)
    .toSorted((one, other) => one.from - other.from);
}
