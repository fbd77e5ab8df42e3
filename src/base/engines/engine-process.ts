import { spawn } from 'node:child_process';
import { KlusterError, errorText } from '../core/errors/kluster-error.ts';
import type { EngineCommand } from './engine.ts';
import type { EngineUser } from './installation/installation.ts';
import { openLog } from '../system/plain-file.ts';
import {
  childIdentity,
  isAlive,
  processTree,
  programOf,
  sendSignal,
  type ProcessIdentity,
} from '../system/process-identity.ts';
import { asUser } from '../system/run-program.ts';

export interface ProcessExit {
  readonly at: Date;
  /** For messages: "exit code 1", "signal SIGKILL", "ended while this agent was not its parent". */
  readonly reason: string;
  /** Null if a signal ended the process, or if the code is unknown. */
  readonly code: number | null;
}

interface Launch {
  readonly command: EngineCommand;
  readonly user: EngineUser;
  readonly cwd: string;
  readonly logFile: string;
}

/**
 * In ms; interval of checks for processes of an earlier agent, because only a parent can wait for a process.
 */
const pollMs = 50;

/**
 * The process of an engine. It is detached: it continues when the agent ends, and the next agent finds it
 * again.
 */
export class EngineProcess {
  readonly identity: ProcessIdentity;
  readonly exited: Promise<ProcessExit>;
  /** The file that was started. */
  readonly program: string;
  readonly #stopWatching: () => void;

  private constructor(
    identity: ProcessIdentity,
    program: string,
    exited: Promise<ProcessExit>,
    stopWatching: () => void,
  ) {
    this.program = program;
    this.identity = identity;
    this.exited = exited;
    this.#stopWatching = stopWatching;
  }

  /** Starts a process. @throws KlusterError instance_start_failed when the program cannot be executed. */
  static async launch(launch: Launch): Promise<EngineProcess> {
    const log = await openLog(launch.logFile, launch.user);
    try {
      return await EngineProcess.#spawn(launch, log.fd);
    } finally {
      await log.close();
    }
  }

  static async #spawn({ command, user, cwd }: Launch, log: number): Promise<EngineProcess> {
    const child = spawn(command.file, [...command.args], {
      detached: true,
      stdio: ['ignore', log, log],
      cwd,
      env: { ...command.env },
      ...asUser(user),
    });
    const exited = new Promise<ProcessExit>((resolve) => {
      child.once('exit', (code, signal) => {
        const reason = signal === null ? `exit code ${String(code)}` : `signal ${signal}`;
        resolve({ at: new Date(), reason, code });
      });
    });
    if (child.pid === undefined) {
      const error = await new Promise<Error>((resolve) => child.once('error', resolve));
      throw new KlusterError(
        'instance_start_failed',
        `${command.file} cannot be started: ${errorText(error)}`,
      );
    }
    child.unref();
    return new EngineProcess(childIdentity(child.pid), command.file, exited, () => {
      child.removeAllListeners('exit');
    });
  }

  /** Supervises a process that an earlier agent started. */
  static adopt(identity: ProcessIdentity): EngineProcess {
    let timer: NodeJS.Timeout | undefined;
    const exited = new Promise<ProcessExit>((resolve) => {
      timer = setInterval(() => {
        if (isAlive(identity)) return;
        clearInterval(timer);
        resolve({
          at: new Date(),
          reason: 'ended for an unknown reason (an earlier agent had started it)',
          code: null,
        });
      }, pollMs);
    });
    return new EngineProcess(identity, programOf(identity.pid), exited, () => {
      clearInterval(timer);
    });
  }

  get pid(): number {
    return this.identity.pid;
  }

  signal(signal: NodeJS.Signals): void {
    sendSignal(this.identity, signal);
  }

  /** Kills the process and all processes that it started. */
  kill(): void {
    for (const member of processTree(this.identity)) sendSignal(member, 'SIGKILL');
  }

  /** Stops the supervision; the process continues. */
  release(): void {
    this.#stopWatching();
  }
}
