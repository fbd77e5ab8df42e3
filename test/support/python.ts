import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { packageRoot } from '../../src/base/system/package-root.ts';

const run = promisify(execFile);

/** Runs a Python script that can import the client in `clients/python`, and returns its output. */
export async function runPython(script: string, environment: NodeJS.ProcessEnv): Promise<string> {
  const own = { PYTHONPATH: join(packageRoot(), 'clients/python'), PYTHONDONTWRITEBYTECODE: '1' };
  const env = { ...process.env, ...own, ...environment };
  return (await run('python3', ['-c', script], { env, timeout: 60_000 })).stdout;
}

/** Runs the examples in docs/reference/api.md as one script. `hostaddr`: used instead of their machine. */
export async function runPythonExamples(url: string, hostaddr: string): Promise<string> {
  const page = await readFile(join(packageRoot(), 'docs/reference/api.md'), 'utf8');
  const examples = Array.from(page.matchAll(/^```python\n(.*?)^```$/gms), ([, example = '']) => example);
  return runPython(examples.join('\n').replaceAll('10.0.0.1', hostaddr), { KLUSTER_URL: url });
}
