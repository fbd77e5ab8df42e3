import { memo, type PointerEvent } from 'react';
import type { Unit } from '../data/chart-plans.ts';
import { useSettings } from '../data/settings.tsx';
import type { Tone } from '../data/tone.ts';
import { clockText, placeOf, roundTimes, roundTop, valueText, type TimeAxis } from './chart-scale.ts';
import { Mark } from './mark.tsx';

export interface ChartLine {
  readonly label: string;
  readonly values: readonly (number | null)[];
  /** True if its server does not answer now, so that its newest value is not the present one. */
  readonly isDown: boolean;
}

/** An event, or a time without figures. */
export interface ChartMark {
  readonly key: string;
  readonly from: number;
  readonly to: number;
  readonly tone: Tone;
  readonly isGap: boolean;
}

interface LineChartProps {
  readonly title: string;
  readonly unit: Unit;
  readonly lines: readonly ChartLine[];
  readonly axis: TimeAxis;
  readonly marks: readonly ChartMark[];
  /** Index of the selected point; null: the newest values are shown. */
  readonly point: number | null;
  readonly onPoint: (point: number | null) => void;
}

/** Each line has its own colour and its own pattern. */
const patterns = ['', '7 4', '2 4', '12 4 2 4', '4 2', '1 3'] as const;
const height = 100;
/** If a single value is missing, the agent was busy. */
const bridgedPoints = 2;

function pathOf(values: readonly (number | null)[], top: number): string {
  let last = Number.NEGATIVE_INFINITY;
  return values
    .flatMap((value, index) => {
      if (value === null) return [];
      const verb = index - last > bridgedPoints ? 'M' : 'L';
      last = index;
      const [x, y] = [index + 0.5, height - (Math.min(value, top) / top) * height];
      // A point without neighbours is a dot.
      return `${verb}${String(x)} ${y.toFixed(1)}${verb === 'M' ? 'h0.01' : ''}`;
    })
    .join('');
}

const Curves = memo(function Curves({
  lines,
  top,
  points,
}: {
  readonly lines: readonly ChartLine[];
  readonly top: number;
  readonly points: number;
}) {
  return (
    <svg viewBox={`0 0 ${String(points)} ${String(height)}`} preserveAspectRatio="none" aria-hidden="true">
      {lines.map(({ label, values }, index) => (
        <path
          key={label}
          className={`curve line-${String(index)}`}
          strokeDasharray={patterns[index]}
          d={pathOf(values, top)}
        />
      ))}
    </svg>
  );
});

/** The value at a point, or the newest one. */
function shownValue(values: readonly (number | null)[], point: number | null): number | null {
  const end = point ?? values.length - 1;
  const near = point === null ? 4 : bridgedPoints;
  return values.slice(Math.max(0, end - near + 1), end + 1).findLast((value) => value !== null) ?? null;
}

/** A chart of figures over time. The legend shows the values at the selected point. */
export function LineChart({ title, unit, lines, axis, marks, point, onPoint }: LineChartProps) {
  const { language, zone } = useSettings();
  const highest = Math.max(0, ...lines.flatMap(({ values }) => values.map((value) => value ?? 0)));
  const top = roundTop(highest, unit);
  const follow = ({ currentTarget, clientX }: PointerEvent): void => {
    const { left, width } = currentTarget.getBoundingClientRect();
    const found = Math.floor(((clientX - left) / width) * axis.points);
    onPoint(Math.min(axis.points - 1, Math.max(0, found)));
  };
  const times = roundTimes(axis, zone).filter((time) => Math.abs(placeOf(time, axis) - 50) < 44);
  return (
    <figure className="chart">
      <figcaption>{title}</figcaption>
      <div className="plot" onPointerMove={follow} onPointerLeave={() => onPoint(null)}>
        {marks.map(({ key, from, to, tone, isGap }) => {
          const left = placeOf(from, axis);
          const style = { left: `${String(left)}%`, width: `${String(placeOf(to, axis) - left)}%` };
          return isGap ? (
            <span key={key} className="plot-gap" style={style} />
          ) : (
            <span key={key} className={`plot-event ${tone}`} style={{ left: style.left }}>
              <Mark tone={tone} size={12} />
            </span>
          );
        })}
        <Curves lines={lines} top={top} points={axis.points} />
        <span className="plot-top">{valueText(top, unit, language)}</span>
        {point !== null && (
          <span className="plot-cursor" style={{ left: `${String(((point + 0.5) / axis.points) * 100)}%` }} />
        )}
      </div>
      <div className="plot-times" aria-hidden="true">
        {times.map((time) => (
          <span key={time} style={{ left: `${String(placeOf(time, axis))}%` }}>
            {clockText(time, zone)}
          </span>
        ))}
      </div>
      <ul className="legend">
        {lines.map(({ label, values, isDown }, index) => {
          const value = isDown && point === null ? null : shownValue(values, point);
          return (
            <li key={label}>
              <svg width="20" height="6" aria-hidden="true">
                <path
                  className={`curve line-${String(index)}`}
                  strokeDasharray={patterns[index]}
                  d="M1 3H19"
                />
              </svg>
              {label !== title && <span className="legend-label">{label}</span>}
              <b>{value === null ? '–' : valueText(value, unit, language)}</b>
            </li>
          );
        })}
      </ul>
    </figure>
  );
}
