import { access, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { enginesDirectory } from '../../src/base/engines/installation/installation.ts';
import { runOrFail } from '../../src/control/setup/run-program.ts';

const options = { deadlineMs: 900_000 };
const advice = 'It needs Python 3 with venv, and PyPI.';

/** A Python environment among the tools of the tests. */
export class PythonTools {
  readonly #directory: string;
  readonly #packages: readonly string[];

  /** `name` must change with the packages, because an installed environment is kept. */
  constructor(name: string, packages: readonly string[]) {
    this.#directory = join(enginesDirectory(), 'test-tools', name);
    this.#packages = packages;
  }

  /** The unpacked sources of the package that `install` was given. */
  get sources(): string {
    return join(this.#directory, 'sources');
  }

  program(name: string): string {
    return join(this.#directory, 'bin', name);
  }

  /** Does nothing the second time. `withSources`: a package whose sources are needed, such as `django==5.2`. */
  async install(withSources?: string): Promise<void> {
    const complete = join(this.#directory, 'complete');
    if (
      await access(complete).then(
        () => true,
        () => false,
      )
    )
      return;
    await rm(this.#directory, { recursive: true, force: true });
    await runOrFail(['python3', '-m', 'venv', this.#directory], advice, options);
    await runOrFail([this.program('pip'), 'install', '--quiet', ...this.#packages], advice, options);
    if (withSources !== undefined) await this.#fetchSources(withSources);
    await writeFile(complete, '');
  }

  async #fetchSources(requirement: string): Promise<void> {
    const [name = ''] = requirement.split('==');
    const download = ['download', '--quiet', '--no-deps', `--no-binary=${name}`, `--dest=${this.#directory}`];
    await runOrFail([this.program('pip'), ...download, requirement], advice, options);
    const archive = (await readdir(this.#directory)).find((file) => file.endsWith('.tar.gz'));
    if (archive === undefined) throw new Error(`PyPI has no sources of ${requirement}`);
    await mkdir(this.sources);
    const unpack = ['--extract', '--strip-components=1', '--no-same-owner', `--directory=${this.sources}`];
    await runOrFail(['tar', ...unpack, `--file=${join(this.#directory, archive)}`], 'Install tar.', options);
  }
}
