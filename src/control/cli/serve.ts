import { LogWatch } from '../../base/system/bounded-log.ts';
import { remark, type Terminal } from './terminal.ts';

/** A server in this process. */
export interface RunningServer {
  close(): Promise<void>;
}

const stopSignals = ['SIGTERM', 'SIGINT'] as const;

/**
 * Runs a server until SIGTERM or SIGINT, then closes it. A signal during the start closes it after the start.
 * A second signal ends the process at once, in case closing hangs.
 */
export async function serveUntilSignal(start: () => Promise<RunningServer>): Promise<void> {
  const { promise: signalled, resolve } = Promise.withResolvers<null>();
  const stop = (): void => {
    // Also that of the command line, which would take the second signal.
    for (const name of stopSignals) process.removeAllListeners(name);
    resolve(null);
  };
  for (const name of stopSignals) process.on(name, stop);
  try {
    const server = await start();
    await signalled;
    await server.close();
  } finally {
    for (const name of stopSignals) process.off(name, stop);
  }
}

/** Limits the size of the log that `kluster up` has set for a server, while the server runs. */
export async function boundingOwnLog<Result>(
  terminal: Terminal,
  path: string,
  serve: () => Promise<Result>,
): Promise<Result> {
  const owner = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  const logs = new LogWatch(
    () => [{ path, owner }],
    (log, reason) => {
      remark(terminal, `${log} cannot be shortened: ${reason}`);
    },
  );
  try {
    return await serve();
  } finally {
    await logs.stop();
  }
}
