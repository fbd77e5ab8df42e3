import { dirname, join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import type { Account } from '../../core/agent-protocol.ts';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { hasCode } from '../../core/errors/has-code.ts';
import type { EngineCommand, EngineInstance, EngineVersions, HeartbeatSession } from '../engine.ts';
import type { InstanceInput } from '../engine-kind.ts';
import type { EngineUser, MysqlInstallation } from '../installation/installation.ts';
import { requireVersion } from '../installation/pinned-mysql.ts';
import { anyServer } from '../mysql/session/connection.ts';
import { logIn } from '../mysql/session/log-in.ts';
import { readPlainFile, removeFiles } from '../../system/plain-file.ts';
import { isDirectory } from '../../system/programs.ts';
import { replaceFile } from '../../system/replace-file.ts';
import { cleanEnvironment, runProgram } from '../../system/run-program.ts';
import { isUsableState, readPortOffset, routerConfiguration, routerState } from './configuration.ts';
import { routerLayout, type RouterInstanceSpec, type RouterLayout } from './spec.ts';

type RouterInstanceInput = InstanceInput<RouterInstanceSpec> & {
  /** @throws KlusterError engine_missing */
  installation(): Promise<MysqlInstallation>;
  installed(): Promise<readonly MysqlInstallation[]>;
  version(): string;
};

const loginMs = 1000;
const keyringDeadlineMs = 30_000;

/** A proxy: MySQL Router in front of the one shard of a cluster. It keeps no data. */
export class RouterInstance implements EngineInstance {
  readonly engine = 'router';
  readonly user: EngineUser;
  readonly directories: readonly string[];
  readonly datadir: string;
  readonly logFile: string;
  readonly hostaddr: string;
  readonly ports: readonly number[];
  readonly wildcardPorts: readonly number[] = [];
  readonly mark: string;
  readonly stopSignal = 'SIGTERM';
  readonly versions: EngineVersions = {
    ofData: () => Promise.resolve(null),
    requireInstalled: async (version) => {
      requireVersion('MySQL Router', version, await this.#input.installed());
    },
    refusal: () => null,
  };
  readonly keepsNoData = true;
  readonly #input: RouterInstanceInput;
  readonly #layout: RouterLayout;
  #started: string | null = null;

  constructor(input: RouterInstanceInput) {
    const { id, spec, user } = input;
    this.#input = input;
    this.#layout = routerLayout(id, spec.datadir);
    this.user = user;
    this.datadir = this.#layout.directory;
    this.directories = [this.datadir];
    this.logFile = this.#layout.log;
    this.hostaddr = spec.hostaddr;
    this.ports = [spec.port, spec.port + readPortOffset];
    this.mark = this.#layout.configuration;
  }

  get version(): string {
    return this.#started ?? this.#input.pinned() ?? this.#input.version();
  }

  get #account(): Account {
    const found = this.#input.accounts.find(({ purpose }) => purpose === 'proxy');
    if (found !== undefined) return found;
    throw new KlusterError('instance_start_failed', `${this.#input.id} was given no account of a proxy`);
  }

  /** The password comes from the keyring, because the program would ask for it on a terminal. */
  async populate(signal: AbortSignal): Promise<void> {
    const { keyring, masterKey } = this.#layout;
    const { user, password } = this.#account;
    const key = ['--master-key-file', masterKey, keyring];
    await this.#keyring(['init', ...key], '', signal);
    await this.#keyring(['set', ...key, user, 'password'], `${password}\n`, signal);
  }

  async #keyring(args: readonly string[], input: string, signal: AbortSignal): Promise<void> {
    const installation = await this.#input.installation();
    await runProgram('mysqlrouter_keyring', {
      ...installation.command('mysqlrouter_keyring', args),
      user: this.user,
      cwd: this.datadir,
      signal,
      deadlineMs: keyringDeadlineMs,
      input,
    });
  }

  async configure(): Promise<void> {
    const { spec, user } = this.#input;
    const { configuration, directory, state } = this.#layout;
    const plugins = await pluginsOf(await this.#input.installation());
    const text = routerConfiguration({ spec, layout: this.#layout, user: this.#account.user, plugins });
    await replaceFile(configuration, text, user);
    if (!isUsableState(await readPlainFile(state))) await replaceFile(state, routerState(spec), user);
    // After a crash the program takes this file for one of a running process.
    await removeFiles([join(directory, 'mysqlrouter.pid')]);
  }

  async command(): Promise<EngineCommand> {
    const installation = await this.#input.installation();
    this.#started = installation.version;
    const { file, args } = installation.command('mysqlrouter', ['-c', this.mark]);
    return { file, args, env: cleanEnvironment };
  }

  /** It accepts connections before it knows the primary, so only a session proves that it works. */
  async probe(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    (await this.#logIn()).destroy();
  }

  readonly openHeartbeat = async (): Promise<HeartbeatSession | null> => {
    try {
      const session = await this.#logIn();
      return {
        beat: () => session.ping().then(() => ({ hearsSource: null })),
        close: () => session.destroy(),
      };
    } catch (error) {
      // A refusal, as while the shard has no primary, is an answer.
      if (hasCode(error, 'ETIMEDOUT', 'ECONNREFUSED')) throw error;
      return null;
    }
  };

  #logIn(): Promise<Connection> {
    const { hostaddr, port } = this.#input.spec;
    const { user, password } = this.#account;
    // Without TLS the first login after a start of the server needs its public key, which the driver does not fetch.
    return logIn({ host: hostaddr, port, user, password, ssl: anyServer, connectTimeout: loginMs });
  }

  diagnose(log: string): 'port_busy' | null {
    return /Address already in use/i.test(log) ? 'port_busy' : null;
  }
}

/** In a private prefix the program does not find them; elsewhere it knows the place. */
async function pluginsOf({ pluginDirectory }: MysqlInstallation): Promise<string | null> {
  const beside = join(dirname(dirname(pluginDirectory)), 'mysqlrouter', 'plugin');
  return (await isDirectory(beside)) ? beside : null;
}
