export type MetricLabels = Readonly<Record<string, string>>;

export interface MetricSample {
  /** Only in histograms. */
  readonly suffix?: '_bucket' | '_sum' | '_count';
  readonly labels?: MetricLabels;
  readonly value: number;
}

/** A metric for Prometheus. */
export interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram' | 'untyped';
  readonly samples: readonly MetricSample[];
}

/** A metric with one value. */
export function gauge(name: string, help: string, value: number): Metric {
  return { name, help, type: 'gauge', samples: [{ value }] };
}

export interface Distribution {
  /** The highest value of each bucket but the last one, ascending. */
  readonly bounds: readonly number[];
  /** How many values each bucket has; one more than bounds. */
  readonly counts: readonly number[];
  readonly sum: number;
}

/** Prometheus wants each bucket to include those below it. */
export function histogram(name: string, help: string, { bounds, counts, sum }: Distribution): Metric {
  let total = 0;
  const buckets = counts.map((count, index): MetricSample => {
    total += count;
    const le = numberText(bounds[index] ?? Number.POSITIVE_INFINITY);
    return { suffix: '_bucket', labels: { le }, value: total };
  });
  const samples = [...buckets, { suffix: '_sum', value: sum }, { suffix: '_count', value: total }] as const;
  return { name, help, type: 'histogram', samples };
}

export const metricsContentType = 'text/plain; version=0.0.4; charset=utf-8';

function escapeLabel(value: string): string {
  return value
    .replaceAll('\\', String.raw`\\`)
    .replaceAll('"', String.raw`\"`)
    .replaceAll('\n', String.raw`\n`);
}

function escapeHelp(text: string): string {
  return text.replaceAll('\\', String.raw`\\`).replaceAll('\n', String.raw`\n`);
}

function numberText(value: number): string {
  if (Number.isFinite(value)) return String(value);
  if (Number.isNaN(value)) return 'NaN';
  return value > 0 ? '+Inf' : '-Inf';
}

function sampleLine(name: string, labels: MetricLabels, value: number): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escapeLabel(text)}"`);
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${numberText(value)}\n`;
}

/**
 * The metrics in the text format of Prometheus, with the `common` labels for each sample. prom-client is not
 * used here: it has no untyped metrics, and needs a permanent object for each of the thousand names that come
 * from the engines.
 */
export function metricsText(metrics: readonly Metric[], common: MetricLabels = {}): string {
  return metrics
    .filter(({ samples }) => samples.length > 0)
    .map(({ name, help, type, samples }) => {
      const lines = samples.map(({ suffix = '', labels, value }) =>
        sampleLine(name + suffix, { ...common, ...labels }, value),
      );
      return `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n${lines.join('')}`;
    })
    .join('');
}
