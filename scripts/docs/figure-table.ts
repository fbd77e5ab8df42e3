import { figures, type Figure } from '../../src/base/core/figures.ts';

const units: Readonly<Record<Figure['unit'], string>> = {
  count: 'number',
  percent: 'percent',
  seconds: 'seconds',
  milliseconds: 'milliseconds',
  bytes: 'bytes',
  per_second: 'per second',
  bytes_per_second: 'bytes per second',
};

const titles = { storage: 'storage node', compute: 'compute node', machine: 'machine' } as const;

/** The figures that agents record. */
export function figureTable(): string {
  const kinds = [
    ['storage', figures.storage],
    ['compute', figures.compute],
    ['machine', figures.machine],
  ] as const;
  const rows = kinds.flatMap(([kind, known]) =>
    Object.entries<Figure>(known).map(
      ([name, { unit, meaning }]) => `| ${titles[kind]} | \`${name}\` | ${units[unit]} | ${meaning} |`,
    ),
  );
  return ['| of a | name | unit | meaning |', '| --- | --- | --- | --- |', ...rows].join('\n');
}
