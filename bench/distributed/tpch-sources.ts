import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { runOrFail } from '../../src/control/setup/run-program.ts';
import { PythonTools } from '../../test/support/python-tools.ts';

/** The rows and the queries of TPC-H, from packages of PyPI. */
const tools = new PythonTools('tpch-4.0.0-1.5.5', [
  'tpchgen-cli==4.0.0',
  'duckdb==1.5.5',
  'duckdb-extension-tpch==1.5.5',
]);
const advice = 'Delete its directory to install it again.';
/** Each is loaded in one transaction. */
const filesAtScale1 = 20;

/** Loads the extension from its package, so DuckDB neither downloads nor installs anything. */
const printQueries = `
import duckdb, duckdb_extension_tpch, pathlib
[file] = pathlib.Path(duckdb_extension_tpch.__file__).parent.rglob('tpch.duckdb_extension')
session = duckdb.connect()
session.load_extension(str(file))
print('\\0'.join(query for query, in session.sql('SELECT query FROM tpch_queries() ORDER BY query_nr').fetchall()))
`;

export interface TpchQuery {
  /** `Q1` to `Q22` */
  readonly name: string;
  readonly text: string;
}

/** Installs the packages the first time. */
export async function tpchQueries(only: RegExp | undefined): Promise<readonly TpchQuery[]> {
  await tools.install();
  const printed = await runOrFail([tools.program('python'), '-c', printQueries], advice);
  // So Q1 is not also Q10 to Q19.
  const whole = only && new RegExp(`^Q?(?:${only.source})$`, only.flags);
  const queries = printed
    .split('\0')
    .map((text, index) => ({ name: `Q${String(index + 1)}`, text: text.trim() }))
    .filter(({ name }) => whole?.test(name) ?? true);
  if (queries.length === 0) throw new Error('--only matches none of Q1 to Q22');
  return queries;
}

export interface TpchFile {
  readonly table: string;
  /** Relative to the directory. */
  readonly path: string;
}

/** Writes CSV files with headers below the directory. */
export async function generateTpch(directory: string, scale: number): Promise<readonly TpchFile[]> {
  const output = join(directory, 'tpch');
  await mkdir(output);
  const parts = Math.max(2, Math.ceil(filesAtScale1 * scale));
  const options = [`--scale-factor=${String(scale)}`, `--parts=${String(parts)}`, `--output-dir=${output}`];
  await runOrFail([tools.program('tpchgen-cli'), 'csv', ...options], advice, { deadlineMs: 900_000 });
  return (await readdir(output, { recursive: true }))
    .filter((path) => path.endsWith('.csv'))
    .toSorted((one, other) => one.localeCompare(other, 'en', { numeric: true }))
    .map((path) => ({ table: path.replace(/[/.].*/, ''), path: join('tpch', path) }));
}
