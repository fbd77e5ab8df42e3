import { serveUntilSignal } from '../../src/control/cli/serve.ts';
import { startManager } from '../../src/main/manager.ts';
import { obeyClock } from './fakes/stepped-clock.ts';

/** Sent to a waiting manager on its standard input to start it. */
export interface ManagerOrder {
  readonly home: string;
  /** Additional environment variables, e.g. for faults. */
  readonly environment: Readonly<Record<string, string>>;
}

/**
 * A manager for tests that kill it. It loads its code before it is told to start, because loading takes most
 * of the time and tests start dozens. It ends when its standard input is closed.
 */
obeyClock(process.env);
let text = '';
for await (const part of process.stdin.setEncoding('utf8')) text += String(part);
if (text !== '') {
  const order = JSON.parse(text) as ManagerOrder;
  Object.assign(process.env, order.environment);
  await serveUntilSignal(() => startManager({ home: order.home }));
}
