import type { TpccSize } from '../../test/support/tpcc/schema.ts';
import { Terminal } from '../../test/support/tpcc/terminal.ts';
import type { Schema } from './subject.ts';

/** What the clients of TPC-C have done in a run. */
export interface Tally {
  /** New orders per minute. */
  readonly tpmC: number;
  readonly transactions: number;
  /** The messages of the transactions that have failed. */
  readonly errors: readonly string[];
}

/** Each terminal begins transactions for that long. The run lasts until the last has ended, or slow servers would lose the most. */
export async function runTerminals(terminals: readonly Terminal[], seconds: number): Promise<Tally> {
  const begun = performance.now();
  const end = begun + 1000 * seconds;
  const errors: string[] = [];
  let [orders, transactions] = [0, 0];
  const work = async (terminal: Terminal): Promise<void> => {
    while (performance.now() < end) {
      const { kind, error } = await terminal.next();
      transactions += 1;
      if (error !== undefined) errors.push(error.message);
      else if (kind === 'newOrder') orders += 1;
    }
  };
  await Promise.all(terminals.map(work));
  return { tpmC: (60_000 * orders) / (performance.now() - begun), transactions, errors };
}

export interface TpccRun {
  readonly size: TpccSize;
  readonly clients: number;
  readonly seconds: number;
}

let terminalsSoFar = 0;

/** With new sessions, like go-tpc. Each run gets other inputs. */
export const runOwnDriver = (schema: Schema, { size, clients, seconds }: TpccRun): Promise<Tally> =>
  schema.withSessions(clients, (sessions) =>
    runTerminals(
      sessions.map((session) => new Terminal(session, size, (terminalsSoFar += 1))),
      seconds,
    ),
  );

function tallyOfGoTpc(output: string): Tally {
  const tpmC = /^tpmC: ([\d.]+)/m.exec(output)?.[1];
  if (tpmC === undefined) throw new Error(`go-tpc has made no order:\n${output.slice(-2000)}`);
  const counts = [...output.matchAll(/^\[Summary\] \w+ .*?Count: (\d+)/gm)];
  return {
    tpmC: Number(tpmC),
    transactions: counts.reduce((sum, [, count]) => sum + Number(count), 0),
    errors: output.match(/(?<=execute run failed, err ).*/g) ?? [],
  };
}

/** go-tpc knows only the sizes of the specification. Its driver takes password and search path from the environment. */
export async function runGoTpc(
  { file, directory }: { readonly file: string; readonly directory: string },
  schema: Schema,
  { size, clients, seconds }: TpccRun,
): Promise<Tally> {
  const { hostaddr, user, database } = schema.login;
  const options = {
    driver: 'postgres',
    host: hostaddr.includes(':') ? `[${hostaddr}]` : hostaddr,
    port: schema.ports.join(','),
    user: encodeURIComponent(user),
    db: encodeURIComponent(database),
    warehouses: String(size.warehouses),
    threads: String(clients),
    time: `${String(seconds)}s`,
    // Otherwise a client ends with its first deadlock.
    'ignore-error': 'true',
  };
  const args = ['tpcc', 'run', ...Object.entries(options).map(([name, value]) => `--${name}=${value}`)];
  return tallyOfGoTpc(await schema.run({ file, args }, directory));
}
