import { describe, expect, it } from 'vitest';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { bootstrapAgain, joinAgain } from '../../../src/control/ha/act/repair-shard.ts';

/** The statements for a server in this state of its group, in order. */
async function told(
  state: string | null,
  order: (session: SqlSession) => Promise<void>,
): Promise<readonly string[]> {
  const statements: string[] = [];
  await order({
    rows: () => Promise.resolve(state === null ? [] : [{ state }]),
    execute: (text) => {
      statements.push(text);
      return Promise.resolve({ affectedRows: 0, insertId: 0 });
    },
    query: (text) => {
      statements.push(text);
      return Promise.resolve([]);
    },
  });
  return statements;
}

const open = 'SET GLOBAL offline_mode = OFF';
const foundNothing = 'SET GLOBAL group_replication_bootstrap_group = OFF';
const joined = [foundNothing, 'START GROUP_REPLICATION'];
const found = ['SET GLOBAL group_replication_bootstrap_group = ON', 'START GROUP_REPLICATION', foundNothing];

describe('a returning member', () => {
  it('never bootstraps a group by joining, also after an interrupted bootstrap', async () => {
    expect((await told('OFFLINE', joinAgain)).slice(-2)).toEqual(joined);
  });

  it('first leaves a group without a majority, and accepts clients again', async () => {
    expect(await told('ERROR', joinAgain)).toEqual(['STOP GROUP_REPLICATION', open, ...joined]);
    expect(await told('ERROR', bootstrapAgain)).toEqual(['STOP GROUP_REPLICATION', open, ...found]);
  });

  it('only joins if it is in no group', async () => {
    for (const state of ['OFFLINE', null]) {
      expect(await told(state, joinAgain)).toEqual([open, ...joined]);
      expect(await told(state, bootstrapAgain)).toEqual([open, ...found]);
    }
  });
});
