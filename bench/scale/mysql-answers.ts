import { grantedTables } from '../../src/base/engines/mysql/accounts/compute-grants.ts';
import { serverVersionQuery } from '../../src/base/engines/mysql/server-version.ts';
import type { Layout, NodePlace } from './layout.ts';
import type { SimulatedResult } from './mysql-packets.ts';

const gtids = '3f1c2d84-0000-11f0-8000-000000000001:1-1000000';

const one = (row: Readonly<Record<string, string | null>>): SimulatedResult => ({
  columns: Object.keys(row),
  rows: [row],
});

/**
 * The answer of a node in a healthy rbr shard without writes to the manager's check; undefined for all other
 * statements.
 */
export function answerOf(layout: Layout, place: NodePlace, text: string): SimulatedResult | undefined {
  if (text.startsWith('XA RECOVER'))
    return { columns: ['formatID', 'gtrid_length', 'bqual_length', 'data'], rows: [] };
  if (text === 'SELECT @@GLOBAL.gtid_executed AS value') return one({ value: gtids });
  if (text.includes('@@log_bin_basename'))
    return one({
      executed: gtids,
      base: '/srv/binlog',
      now: String(Math.round(Date.now() / 1000)),
      purges: '0',
      seconds: '604800',
    });
  if (text === 'SHOW BINARY LOGS') return one({ Log_name: 'binlog.000001', File_size: '1000' });
  if (text.includes("COMMAND = 'clone'") || text.includes('FROM mysql.db'))
    return { columns: ['1'], rows: [] };
  if (text.includes('IS_USED_LOCK')) return one({ held: '0' });
  if (text === serverVersionQuery) return one({ version: '9.7.4' });
  if (text.includes('1000000 AS delay')) return one({ delay: '0' });
  if (text.includes('mysql.tables_priv')) return one({ granted: String(grantedTables.length) });
  if (!text.includes('replication_connection_configuration')) return undefined;
  const { isSource } = place;
  const source = layout.sourceOf(place.node);
  const ofReplica = (value: string): string | null => (isSource ? null : value);
  return one({
    server_uuid: `3f1c2d84-0000-11f0-8000-${String(place.node).padStart(12, '0')}`,
    super_read_only: isSource ? '0' : '1',
    read_only: isSource ? '0' : '1',
    semi_sync: isSource ? '1' : '0',
    wait_for: '1',
    clients: isSource ? '2' : '0',
    waiting: '0',
    acknowledges: isSource ? 'OFF' : 'ON',
    relay_loss: '',
    executed: gtids,
    purged: '',
    received: isSource ? '[]' : JSON.stringify([gtids]),
    hostaddr: ofReplica(source.hostaddr),
    port: ofReplica(String(source.port)),
    auto_position: ofReplica('1'),
    receiver: ofReplica('ON'),
    applier: ofReplica('ON'),
    receiver_error: ofReplica(''),
    heard_ms: ofReplica('250'),
    arriving: null,
    applying_ms: ofReplica('0'),
    worker_error: '',
    coordinator_error: '',
  });
}
