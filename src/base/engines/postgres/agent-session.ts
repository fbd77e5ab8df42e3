import { Client, type ClientConfig } from 'pg';
import { whenAborted } from '../../core/timing.ts';

const queryMs = 30_000;

/** A session of the agent with a server of this machine. It is closed after `work`, and when the signal is aborted. */
export async function withAgentSession<Result>(
  config: ClientConfig,
  signal: AbortSignal,
  work: (session: Client) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  const session = new Client({ query_timeout: queryMs, ...config });
  const lost: { error?: Error } = {};
  // pg reports a broken connection twice: to the running query, and as an event. An unhandled event would
  // end the process.
  session.on('error', (error) => {
    lost.error = error;
  });
  const cut = (): void => void session.end();
  const stopListening = whenAborted(signal, cut);
  try {
    await session.connect();
    const result = await work(session);
    if (lost.error !== undefined) throw lost.error;
    return result;
  } finally {
    stopListening();
    await session.end();
  }
}
