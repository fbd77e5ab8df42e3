import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import { NodeAccess } from '../../../src/control/catalog/node-access.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { clusterId, shardId } from '../../../src/base/core/ids.ts';
import { EngineSqlError } from '../../../src/base/engines/sql-error.ts';
import { FailOverLog } from '../../../src/control/ha/act/fail-over-log.ts';
import { changeAcknowledgements } from '../../../src/control/ha/act/set-acknowledgements.ts';
import type { ShardLedger } from '../../../src/control/catalog/shard-ledger.ts';
import { node, shard as observed } from '../../support/shards/shard-observations.ts';

const shard = { ...observed, id: shardId(1), clusterId: clusterId(1) };
const cluster = {
  id: clusterId(1),
  name: 'shop',
  nickName: 'shop',
  haMode: 'rbr',
  whenCreated: new Date(0),
} as const;
const { signal } = new AbortController();

/** The recorded entries in order. `endsWith`: another manager becomes the leader at this step. */
function memoryLedger(endsWith?: string): { readonly ledger: ShardLedger; readonly written: string[] } {
  const written: string[] = [];
  const write = async (text: string): Promise<void> => {
    if (text === endsWith) throw new KlusterError('stale_epoch', 'another manager leads');
    written.push(text);
    return Promise.resolve();
  };
  const ledger: ShardLedger = {
    requireLeadership: () => write('leadership'),
    isPrimary: () => Promise.resolve(true),
    setPrimary: ({ id }) => write(`primary ${String(id)}`),
    setAcknowledgements: (acknowledgements) => write(`acknowledgements ${String(acknowledgements)}`),
    addStep: ({ step, successor }) => write(`${step} ${successor?.hostaddr ?? ''}`.trim()),
    setStatus: ({ id }, status) => write(`${String(id)} ${status}`),
    beginRebuild: ({ id }) => write(`rebuild ${String(id)}`),
  };
  return { ledger, written };
}

describe('the ledger of a shard', () => {
  it('has the steps of a failover in order, and none after a failed write', async () => {
    const { ledger, written } = memoryLedger('apply 10.0.0.2');
    const log = new FailOverLog({ ledger, shard, logger: pino({ level: 'silent' }) }, node(1), signal);
    log.add('fence', 'stopped receiving');
    log.chosen(node(2));
    log.add('choose', 'has every transaction');
    await log.written();
    log.add('apply', 'everything is applied');
    log.add('open', 'accepts writes');
    await expect(log.written()).rejects.toMatchObject({ kind: 'stale_epoch' });
    expect(written).toEqual(['fence', 'choose 10.0.0.2']);
  });

  it('never promises more acknowledgements than commits have had, though the primary does not answer', async () => {
    const account = { user: 'nobody', password: '' };
    const gone = { ...node(1), hostaddr: '127.0.0.1', port: 1 };
    const change = async (from: number, to: number): Promise<readonly string[]> => {
      const { ledger, written } = memoryLedger();
      const access = new NodeAccess(new Map([['management', account]]));
      const context = { access, cluster, ledger, nodes: [gone, node(2)], shard };
      const action = { kind: 'set_acknowledgements', node: gone, from, to } as const;
      await expect(changeAcknowledgements(context, action, signal)).rejects.toBeInstanceOf(EngineSqlError);
      return written;
    };
    expect(await change(1, 0)).toEqual(['acknowledgements 0']);
    expect(await change(0, 1)).toEqual([]);
  });
});
