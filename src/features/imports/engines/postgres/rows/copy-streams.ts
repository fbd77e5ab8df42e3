import { once } from 'node:events';
import copyStreams from 'pg-copy-streams';
import { bounded } from '../../../../../base/engines/bounded.ts';
import type { PostgresLink } from '../../../../../base/engines/postgres/connection.ts';
import { deadlineError, sqlError } from '../../../../../base/engines/sql-error.ts';

export interface CopyLink {
  readonly link: PostgresLink;
  /** For messages. */
  readonly server: string;
  readonly signal: AbortSignal;
}

/** In ms, for one piece of rows. */
export const pieceTimeoutMs = 300_000;
const newline = 0x0a;

function limited<T>({ link, server, signal }: CopyLink, run: () => Promise<T>): Promise<T> {
  return bounded(
    {
      signal,
      milliseconds: pieceTimeoutMs,
      interrupt: link.cut,
      deadlineError: () => deadlineError(server, 'COPY', pieceTimeoutMs),
    },
    () =>
      run().catch((error: unknown) => {
        throw sqlError(server, 'COPY', error);
      }),
  );
}

/** Runs `COPY … FROM STDIN`. */
export function copyIn(to: CopyLink, statement: string, lines: Buffer): Promise<void> {
  return limited(to, async () => {
    const stream = to.link.client.query(copyStreams.from(statement));
    // A connection that is cut after the first error causes a second one.
    stream.on('error', () => undefined);
    await once(stream.end(lines), 'finish');
  });
}

/** Runs `COPY … TO STDOUT`, and yields whole lines of about this size. The server waits while they are not taken. */
export async function* copyOut(from: CopyLink, statement: string, bytes: number): AsyncGenerator<Buffer> {
  const stream = from.link.client.query(copyStreams.to(statement));
  stream.on('error', () => undefined);
  const parts: AsyncIterator<Buffer, undefined> = stream[Symbol.asyncIterator]();
  let [kept, size] = [new Array<Buffer>(), 0];
  for (;;) {
    const { value: part } = await limited(from, () => parts.next());
    if (part === undefined) break;
    size += part.length;
    const end = size < bytes ? 0 : part.lastIndexOf(newline) + 1;
    if (end === 0) {
      kept.push(part);
      continue;
    }
    const lines = Buffer.concat([...kept, part.subarray(0, end)]);
    [kept, size] = [[part.subarray(end)], part.length - end];
    yield lines;
  }
  if (size > 0) yield Buffer.concat(kept);
}

export function countLines(lines: Buffer): number {
  let count = 0;
  for (let at = lines.indexOf(newline); at >= 0; at = lines.indexOf(newline, at + 1)) count += 1;
  return count;
}
