import type { OutsideRecord } from '../catalog/outside-record.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { EtcdClient } from './etcd-client.ts';
import { keys, type LeaderLease } from './leader-lease.ts';

/** The records that the managers share. */
export const sharedRecords = ['metadata', 'server-authority', 'machine-secret'] as const;
export type SharedRecordName = (typeof sharedRecords)[number];

interface Holder {
  readonly etcd: () => EtcdClient;
  /** Undefined while this manager does not lead. */
  readonly leaderLease: () => LeaderLease | undefined;
}

/** A record in etcd. All managers can read it; only the leader can change it. */
export function sharedRecord(name: SharedRecordName, { etcd, leaderLease }: Holder): OutsideRecord {
  const key = keys[name];
  const entry = async () => (await etcd().entries({ local: false })).get(key);
  return {
    read: async () => (await entry())?.value,
    async replace(before, after) {
      const leading = leaderLease();
      if (leading === undefined || !leading.isValid())
        throw new KlusterError('stale_epoch', `the record "${name}" is changed by the leader only`);
      const current = await entry();
      if (current?.value !== before) return false;
      return leading.change([{ key, entry: current }], [{ key, value: after }]);
    },
  };
}
