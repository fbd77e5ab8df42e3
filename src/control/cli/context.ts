import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { urlHost } from '../../base/core/url-host.ts';
import { parseAddress } from '../../base/core/parameters/address.ts';
import { readGroupState } from '../manager/group-file.ts';
import { defaultHomeDirectory, homeAt, type Home } from '../manager/home.ts';
import {
  apiScheme,
  defaultPorts,
  managerUrl,
  readHomeConfig,
  type HomeConfig,
} from '../manager/home-config.ts';
import { requireInstallation, requireOwnManager } from './home-manager.ts';
import type { JobCommand } from './job-flags.ts';
import type { ManagerApi } from './manager-api.ts';
import type { RunningServer } from './serve.ts';
import { serverTrust, type ServerTrust } from './server-trust.ts';
import type { Terminal } from './terminal.ts';
import { unlessForbidden } from '../../base/core/errors/has-code.ts';

/** Options of all commands. */
export interface GlobalOptions {
  readonly home?: string;
  readonly url?: string;
  readonly ca?: string;
  readonly fingerprint?: string;
}

/** Environment of the commands. */
export interface CliContext {
  readonly terminal: Terminal;
  readonly environment: NodeJS.ProcessEnv;
  /** Aborted by the first SIGINT (Ctrl-C). */
  readonly interrupted: AbortSignal;
  /** All job types that have a command. */
  readonly jobs: readonly JobCommand[];
  /** The file of this program, to start it again. */
  readonly program: string;
  connect(server: ManagerAddress): ManagerApi;
  startManager(options: { readonly home: string }): Promise<RunningServer>;
  startAgent(options: AgentOptions): Promise<RunningAgent>;
}

export interface RunningAgent extends RunningServer {
  /** The present key that the machine shares with the managers. */
  readonly key: string;
  /** Called with the list of metric readers in the manager's answer. */
  learnReaders(sealed: string): Promise<void>;
}

export interface AgentOptions {
  readonly hostaddr: string;
  readonly port: number;
  readonly stateDirectory: string;
  readonly secretFile: string;
  readonly home: Home;
  /** Directories of the engines, by engine name. */
  readonly engineDirectories: Readonly<Record<string, string>>;
  /** Called at the first request of a manager that has the key of managers (`machine-keys.ts`). */
  readonly onManager: () => void;
}

export function homeOf(context: Pick<CliContext, 'environment'>, options: GlobalOptions): Home {
  return homeAt(options.home ?? defaultHomeDirectory(context.environment));
}

export interface ManagerAddress {
  /** Several URLs are separated by commas. */
  readonly url: string;
  readonly token: string | undefined;
  /** Read for each request, because the authority of the managers can be replaced during a command. */
  readonly trust: () => Promise<ServerTrust>;
  /** Throws if a request to this URL could reach another installation. Asked for each request, because managers restart. */
  readonly verify: (request: string) => Promise<void>;
}

/**
 * URLs of managers, separated by commas. `host:port`, as `status` lists them, gets this scheme.
 * @throws KlusterError usage
 */
export function typedUrls(text: string, scheme: string): readonly string[] {
  return text.split(',').map((one) => {
    const { hostaddr, port } = parseAddress(one) ?? {};
    if (hostaddr !== undefined && port !== undefined)
      return `${scheme}://${urlHost(hostaddr)}:${String(port)}`;
    if (URL.canParse(one.trim())) return one.trim();
    throw new KlusterError('usage', `${one} is not a URL such as http://10.0.0.1:35001, and not host:port`);
  });
}

/** The address of the manager: --url, or KLUSTER_URL, or the configuration of the home. */
export async function managerAddress(
  context: Pick<CliContext, 'environment'>,
  options: GlobalOptions,
): Promise<ManagerAddress> {
  const { environment } = context;
  const named = options.url ?? environment['KLUSTER_URL'];
  // Without read permission on the home of another user, the URL is needed.
  const config = await unlessForbidden(readHomeConfig(homeOf(context, options)));
  const token = environment['KLUSTER_TOKEN'] ?? plainToken(config);
  const home = homeOf(context, options);
  const urls =
    named === undefined ? await managerUrls(home, config) : typedUrls(named, apiScheme(config ?? {}));
  const url = urls.join(',');
  const trust = (): Promise<ServerTrust> => serverTrust({ environment, home, config }, options);
  // Finds wrong options at once.
  await trust();
  // Users without a home of their own call the manager at the default port.
  const isHomeNamed = options.home !== undefined || (environment['KLUSTER_HOME'] ?? '') !== '';
  const isOfHome = named === undefined && (config !== undefined || isHomeNamed);
  const own = isOfHome && existsSync(home.runDirectory) ? urls[0] : undefined;
  const verify = async (request: string): Promise<void> => {
    if (isOfHome) requireInstallation(home);
    if (own !== undefined && request.startsWith(`${own}/`))
      await unlessForbidden(requireOwnManager(home, own));
  };
  return { url, token, trust, verify };
}

/**
 * URLs of the manager of this home and of the other managers that it knows. All have the same scheme, because managers
 * that join an installation with HTTPS use it too.
 */
export async function managerUrls(
  home: Home,
  config: HomeConfig | undefined,
  scheme = apiScheme(config ?? {}),
): Promise<readonly string[]> {
  if (config === undefined) return [`http://127.0.0.1:${String(defaultPorts.manager)}`];
  const others = (await unlessForbidden(readGroupState(home)))?.managers ?? [];
  return [
    managerUrl(config, scheme),
    ...others.map(({ hostaddr, port }) => `${scheme}://${urlHost(hostaddr)}:${String(port)}`),
  ];
}

function plainToken(config: HomeConfig | undefined): string | undefined {
  for (const token of config?.tokens ?? []) {
    if ('token' in token) return token.token;
  }
  return undefined;
}

export async function connectManager(context: CliContext, options: GlobalOptions): Promise<ManagerApi> {
  return context.connect(await managerAddress(context, options));
}

/** Recorded for the jobs of this user. */
export function userName(): string {
  return userInfo().username;
}
