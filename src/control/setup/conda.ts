import { basename, delimiter, join } from 'node:path';
import Type from 'typebox';
import Value from 'typebox/value';
import { isProgram } from '../../base/system/programs.ts';
import type { Offer, Packages } from './builds.ts';
import type { Filling } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';
import { failureOf, firstError, runOrFail, runProgram } from './run-program.ts';

/** The fastest first. */
const programs = ['micromamba', 'mamba', 'conda'];
const alwaysOffered = 'openssl';
const deadlineMs = 30 * 60_000;
const networkAdvice = 'Check the network of this machine and your settings of conda, then run setup again.';
const downloadAdvice = `Check that the engines directory and the cache of conda have free space. ${networkAdvice}`;

/** For errors of setup where it has found no other way. */
export const condaAdvice =
  'Put conda, mamba or micromamba on the PATH, and run the command again: setup then takes the servers and a compiler from conda-forge, without root.';

const Solved = Type.Object({
  actions: Type.Object({
    LINK: Type.Array(
      Type.Object({ name: Type.String(), version: Type.String(), build_string: Type.String() }),
    ),
  }),
});

/** As mamba and conda say it. */
const Unsolvable = Type.Union([
  Type.Object({ solver_problems: Type.Array(Type.String()) }),
  Type.Object({ exception_name: Type.String({ pattern: 'NotFound|Unsatisfiable' }) }),
]);

/** Makes environments from the channel conda-forge. Its address, and proxies, come from the user's own settings. */
export class Conda {
  readonly #create: readonly [string, ...string[]];

  private constructor(file: string) {
    this.#create = [
      file,
      'create',
      '--yes',
      '--override-channels',
      '--channel',
      'conda-forge',
      // With --quiet, mamba and micromamba do not print their errors either.
      ...(basename(file) === 'conda' ? ['--quiet', '--no-default-packages'] : []),
    ];
  }

  static async isOnPath(): Promise<boolean> {
    return (await candidates()).length > 0;
  }

  /**
   * The first one that runs. The PATH may have remains of a removed installation, or shims of pyenv.
   * @throws SetupError
   */
  static async require(what: string): Promise<Conda> {
    const reasons: string[] = [];
    for (const file of await candidates()) {
      const reason = await whyBroken(file);
      if (reason === undefined) return new Conda(file);
      reasons.push(reason);
    }
    const why = reasons.length === 0 ? `the PATH has no ${programs.join(', ')}` : reasons.join('; ');
    throw new SetupError(`${what} needs conda, but ${why}`, condaAdvice);
  }

  /**
   * What an environment would have now; undefined if conda-forge has no such packages for this machine.
   * @param main the package whose version is that of the offer
   */
  async offer(main: string, specs: readonly string[], filling: Filling): Promise<Offer | undefined> {
    const place = ['--prefix', join(filling.temporary, 'planned')];
    const command = [...this.#create, '--dry-run', '--json', ...place, ...specs] as const;
    const result = await runProgram(command, { deadlineMs });
    const answer = parsed(result.stdout);
    if (Value.Check(Unsolvable, answer)) {
      // Without a network, micromamba takes the channel for empty.
      if (main === alwaysOffered)
        throw new SetupError('conda gets no list of packages from conda-forge', networkAdvice);
      await this.offer(alwaysOffered, [alwaysOffered], filling);
      return undefined;
    }
    if (result.status !== 0 || !Value.Check(Solved, answer))
      throw await failureOf(command, result, networkAdvice);
    const linked = answer.actions.LINK;
    const version = linked.find(({ name }) => name === main)?.version;
    const packages: Packages = Object.fromEntries(
      linked.map((one) => [one.name, `${one.version}=${one.build_string}`]),
    );
    return version === undefined ? undefined : { source: 'conda-forge', version, packages };
  }

  /** Conda writes the path into the files, so the environment cannot be moved. */
  async create(prefix: string, { version, packages }: Offer, { title, lock }: Filling): Promise<void> {
    const specs = Object.entries(packages).map(([name, exact]) => `${name}=${exact}`);
    progress(`downloading ${title} ${version} from conda-forge (${String(specs.length)} packages)`);
    // Links into the user's cache would share their owner, their modes and their end with it.
    await runOrFail([...this.#create, '--copy', '--prefix', prefix, ...specs], downloadAdvice, {
      deadlineMs,
      // If setup is killed, conda goes on, and the next setup must wait for it.
      files: [lock],
    });
    // The trial of a new build runs as the user of the servers.
    await runOrFail(['chmod', '-R', 'a+rX,go-w', prefix], 'Check the disk of this machine.');
  }
}

async function candidates(): Promise<readonly string[]> {
  const directories = (process.env['PATH'] ?? '').split(delimiter).filter((path) => path.startsWith('/'));
  const files = programs.flatMap((name) => [...new Set(directories)].map((path) => join(path, name)));
  const found = await Promise.all(files.map(isProgram));
  return files.filter((_, index) => found[index]);
}

async function whyBroken(file: string): Promise<string | undefined> {
  try {
    const { status, stdout, stderr } = await runProgram([file, '--version']);
    return status === 0 ? undefined : `${file} does not run: ${firstError(`${stdout}\n${stderr}`)}`;
  } catch (error) {
    // Only a program that cannot be started has a cause. An interruption must end the search.
    if (error instanceof SetupError && error.cause !== undefined) return error.message;
    throw error;
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
