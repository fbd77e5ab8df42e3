import { expect, test } from 'vitest';
import { rowsLock } from '../../../src/base/engines/mysql/replication/follower-locks.ts';
import { closeAndDisconnect } from '../../../src/base/engines/mysql/replication/read-only.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { closeOldPrimary } from '../../../src/control/ha/act/close-old-primary.ts';
import { PhaseClock } from '../../../src/control/ha/act/phase-clock.ts';
import { partly } from '../../support/fakes/partly.ts';

const [client, follower] = [7, 8];
const serviceUsers = ['standby'];

/** A server whose client goes on with its statement after it was killed. */
function serverWith(statement: string) {
  const killed = new Set<number>();
  const sessions = [
    { Id: client, User: 'application', Command: 'Query', State: '', Info: statement },
    { Id: follower, User: 'standby', Command: 'Sleep', State: '', Info: null },
  ];
  const session = partly<SqlSession>({
    execute: () => Promise.resolve({}),
    rows: (_text, values) => Promise.resolve([{ value: 1, id: values?.[0] === rowsLock ? follower : 1 }]),
    query(text) {
      if (text.startsWith('KILL')) killed.add(Number(text.split(' ').at(-1)));
      return Promise.resolve(text === 'SHOW PROCESSLIST' ? sessions : []);
    },
  });
  return { session, killed };
}

function closeBeside(statement: string): Promise<void> {
  const { session } = serverWith(statement);
  const closing = { closing: session, control: session, serviceUsers, clock: new PhaseClock() };
  return closeOldPrimary(closing, AbortSignal.timeout(30_000));
}

test('a former primary disconnects the follower of a standby, like its clients', async () => {
  const { session, killed } = serverWith('SELECT 1');
  await closeAndDisconnect(session, serviceUsers);
  expect([...killed]).toEqual([client, follower]);
});

test('a switchover is refused while a killed session still writes its branch', async () => {
  await expect(closeBeside("XA PREPARE 'large'")).rejects.toMatchObject({ kind: 'switchover_refused' });
});

test('a killed query does not stop a switchover', async () => {
  await expect(closeBeside('SELECT * FROM large ORDER BY note')).resolves.toBeUndefined();
});
