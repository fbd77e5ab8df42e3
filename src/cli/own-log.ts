import { LogWatch } from '../system/log-watch.ts';
import { remark, type Terminal } from './terminal.ts';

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
