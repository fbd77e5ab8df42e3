import { access, constants, realpath } from 'node:fs/promises';
import { basename, delimiter, join, relative } from 'node:path';
import type { ClusterJson } from '../../../base/core/api/rest-types.ts';
import { shellWords } from '../../../base/core/shell-words.ts';
import { consolePath } from '../../http/console.ts';
import { defaultHomeDirectory, type Home } from '../../manager/home.ts';
import { managerUrl, type HomeConfig } from '../../manager/home-config.ts';
import type { CliContext } from '../context.ts';
import { apiFingerprint } from '../server-trust.ts';
import { logFileOf } from './servers.ts';

type PrintContext = Pick<CliContext, 'program' | 'environment'>;

/** The file that the user's shell would run for this name. */
async function onPath(program: string, environment: NodeJS.ProcessEnv): Promise<string | undefined> {
  const directories = (environment['PATH'] ?? '').split(delimiter).filter((directory) => directory !== '');
  const found = await Promise.all(
    directories.map((directory) => {
      const file = join(directory, program);
      return access(file, constants.X_OK).then(
        () => file,
        () => undefined,
      );
    }),
  );
  return found.find((file) => file !== undefined);
}

/**
 * The program name for command lines in the output. `--home` is added unless the default home is used,
 * because KLUSTER_HOME may be set for the current command only.
 */
async function programWords({
  context,
  home,
}: {
  readonly context: PrintContext;
  readonly home: Home;
}): Promise<string[]> {
  const name = basename(context.program);
  const installed = await onPath(name, context.environment);
  // npm puts a link into the PATH.
  const isInstalled =
    installed !== undefined && (await realpath(installed)) === (await realpath(context.program));
  const program = isInstalled ? name : relative(process.cwd(), context.program) || context.program;
  return home.directory === defaultHomeDirectory({}) ? [program] : [program, '--home', home.directory];
}

/** Addresses and ready-to-use command lines, printed when everything runs. */
export async function summary(
  installation: { readonly context: PrintContext; readonly home: Home; readonly config: HomeConfig },
  cluster: ClusterJson | undefined,
): Promise<string> {
  const { context, home, config } = installation;
  const program = await programWords(installation);
  const lines: (readonly [string, string])[] = [
    ['console', `${managerUrl(config)}${consolePath}/`],
    ['', `(prints a link that signs you in: ${shellWords([...program, 'console'])})`],
    ['API', managerUrl(config)],
  ];
  const fingerprint = await apiFingerprint(home, config);
  if (fingerprint !== undefined) lines.push(['', `(fingerprint: ${fingerprint})`]);
  const add = async (
    title: string,
    choice: string,
    client: readonly [string, ...string[]],
  ): Promise<void> => {
    const server = ['--cluster', cluster?.nick_name ?? '', choice];
    lines.push([title, shellWords([...program, 'connect', ...server])]);
    if ((await onPath(client[0], context.environment)) !== undefined) lines.push(['', shellWords(client)]);
    lines.push(['', `(URL with password: ${shellWords([...program, 'url', ...server])})`]);
  };
  const [comp] = cluster?.comps ?? [];
  if (comp !== undefined) {
    const { hostaddr, port } = comp;
    const psql = ['psql', '-h', hostaddr, '-p', String(port), '-U', 'abc', 'postgres'] as const;
    // Tables of the administrator would be closed to applications.
    await add('SQL', '--application', psql);
  }
  const [shard] = cluster?.shards ?? [];
  const primary = shard?.nodes.find((node) => node.role === 'source');
  if (shard !== undefined && primary !== undefined) {
    const { hostaddr, port } = primary;
    const mysql = ['mysql', '-h', hostaddr, '-P', String(port), '-u', 'kluster_management', '-p'] as const;
    await add('shard', '--shard', mysql);
  }
  lines.push(['logs', shellWords([logFileOf(home, 'manager'), logFileOf(home, 'agent')])]);
  return lines.map(([title, text]) => `  ${title.padEnd(8)}${text}`).join('\n');
}
