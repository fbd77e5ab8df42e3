import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isJsonObject } from '../../../src/base/core/json.ts';
import { packageRoot } from '../../../src/base/system/package-root.ts';

/** The metrics in a PromQL expression or a Grafana variable query. */
export function metricNamesIn(expression: string): readonly string[] {
  const bare = expression
    .replaceAll(/"[^"]*"|'[^']*'/g, '')
    .replaceAll(/\{[^}]*\}|\[[^\]]*\]/g, ' ')
    // Removes label names.
    .replaceAll(/\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)/g, ' ')
    .replaceAll(/\b(label_values\([^,]*),[^)]*\)/g, '$1)');
  const words = bare.matchAll(/\b([a-z_][a-z0-9_:]*)\b(?!\s*\()/g);
  const operators = new Set(['and', 'or', 'unless', 'bool', 'offset', 'group_left', 'group_right']);
  return [...words].map(([, word = '']) => word).filter((word) => !operators.has(word));
}

/** All texts below keys with these names. */
function textsAt(value: unknown, keys: ReadonlySet<string>): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => textsAt(item, keys));
  if (!isJsonObject(value)) return [];
  return Object.entries(value).flatMap(([key, item]) =>
    typeof item === 'string' && keys.has(key) ? [item] : textsAt(item, keys),
  );
}

/** The Prometheus queries in `monitoring/`, by file. */
export async function monitoringQueries(): Promise<ReadonlyMap<string, readonly string[]>> {
  const directory = join(packageRoot(), 'monitoring');
  const rules = await readFile(join(directory, 'alerts.yml'), 'utf8');
  const found = new Map([
    ['alerts.yml', [...rules.matchAll(/^ *expr: (.*)$/gm)].map(([, expression = '']) => expression)],
  ]);
  for (const name of await readdir(join(directory, 'dashboards'))) {
    const dashboard: unknown = JSON.parse(await readFile(join(directory, 'dashboards', name), 'utf8'));
    found.set(name, [...textsAt(dashboard, new Set(['expr', 'definition']))]);
  }
  return found;
}
