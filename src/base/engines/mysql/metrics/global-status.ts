import type { Metric } from '../../../core/metrics.ts';

export type NamedValue = readonly [name: string, value: string];

interface Family extends Omit<Metric, 'samples'> {
  /** Label for the rest of the variable's name. */
  readonly label: string;
}

const prefix = 'mysql_global_status_';

/** Variables that mysqld_exporter combines in one metric, by the start of their names. */
const families: readonly (readonly [start: string, family: Family])[] = [
  [
    'com_',
    {
      name: `${prefix}commands_total`,
      help: 'Executed statements of each kind',
      type: 'counter',
      label: 'command',
    },
  ],
  [
    'handler_',
    { name: `${prefix}handlers_total`, help: 'Calls of storage engines', type: 'counter', label: 'handler' },
  ],
  [
    'connection_errors_',
    {
      name: `${prefix}connection_errors_total`,
      help: 'Refused or broken connections',
      type: 'counter',
      label: 'error',
    },
  ],
  [
    'innodb_rows_',
    {
      name: `${prefix}innodb_row_ops_total`,
      help: 'Rows that InnoDB has read or changed',
      type: 'counter',
      label: 'operation',
    },
  ],
  [
    'performance_schema_',
    {
      name: `${prefix}performance_schema_lost_total`,
      help: 'Objects that performance_schema could not store',
      type: 'counter',
      label: 'instrumentation',
    },
  ],
];

const poolPagesStart = 'innodb_buffer_pool_pages_';
const poolPageStates = new Set(['data', 'free', 'misc', 'old']);
const poolPages: Family = {
  name: `${prefix}buffer_pool_pages`,
  help: 'Pages of the InnoDB buffer pool by state',
  type: 'gauge',
  label: 'state',
};
const poolPageChanges: Family = {
  name: `${prefix}buffer_pool_page_changes_total`,
  help: 'Changes of state of pages of the InnoDB buffer pool',
  type: 'counter',
  label: 'operation',
};

function familyOf(name: string): readonly [Family, string] | null {
  if (name.startsWith(poolPagesStart)) {
    const rest = name.slice(poolPagesStart.length);
    return [poolPageStates.has(rest) ? poolPages : poolPageChanges, rest];
  }
  const found = families.find(([start]) => name.startsWith(start));
  return found === undefined ? null : [found[1], name.slice(found[0].length)];
}

/** Replaces characters that Prometheus does not allow in names. */
const plainName = (name: string): string => name.toLowerCase().replaceAll(/[^a-z0-9_]/g, '_');

/** From SHOW GLOBAL STATUS; values that are not numbers are left out. */
export function globalStatusMetrics(rows: readonly NamedValue[]): readonly Metric[] {
  const gathered = new Map<
    string,
    Metric & { samples: { labels: Record<string, string>; value: number }[] }
  >();
  const single: Metric[] = [];
  for (const [variable, text] of rows) {
    const value = statusValue(text);
    const name = plainName(variable);
    // The total is left out, because it is the sum of the others.
    if (value === null || name === `${poolPagesStart}total`) continue;
    if (name === `${poolPagesStart}dirty`) {
      const help = 'Pages of the InnoDB buffer pool that are not on disk yet';
      single.push({ name: `${prefix}buffer_pool_dirty_pages`, help, type: 'gauge', samples: [{ value }] });
      continue;
    }
    const member = familyOf(name);
    if (member === null) {
      const help = `SHOW GLOBAL STATUS: ${variable}`;
      single.push({ name: prefix + name, help, type: 'untyped', samples: [{ value }] });
      continue;
    }
    const [{ label, ...family }, rest] = member;
    const metric = gathered.get(family.name) ?? { ...family, samples: [] };
    metric.samples.push({ labels: { [label]: rest }, value });
    gathered.set(family.name, metric);
  }
  return [...single, ...gathered.values()];
}

/** From SHOW GLOBAL VARIABLES; values that are not numbers are left out. */
export function globalVariableMetrics(rows: readonly NamedValue[]): readonly Metric[] {
  return rows.flatMap(([variable, text]) => {
    const value = statusValue(text);
    if (value === null) return [];
    const name = `mysql_global_variables_${plainName(variable)}`;
    return [{ name, help: `SHOW GLOBAL VARIABLES: ${variable}`, type: 'gauge', samples: [{ value }] }];
  });
}

const words: Readonly<Record<string, number>> = { yes: 1, on: 1, no: 0, off: 0, disabled: 0, connecting: 0 };

/** A value of SHOW STATUS or SHOW VARIABLES as a number; null for other values. */
function statusValue(text: string): number | null {
  const word = words[text.toLowerCase()];
  if (word !== undefined) return word;
  const number = text.trim() === '' ? Number.NaN : Number(text);
  return Number.isFinite(number) ? number : null;
}
