import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { packageRoot } from '../../../src/system/package-root.ts';

/**
 * The clock of a machine can change at any time, so timeouts and delays use performance.now(). These files
 * need the time of day for names, or compare clocks on purpose.
 */
const byTheTimeOfDay = new Set([
  'trust/agent/authentication.ts',
  'agent/monitoring/machine-metrics.ts',
  'backups/agent/operations/archive-logs.ts',
  'moves/core/pipeline/follow.ts',
  'agent/operations/operations.ts',
  'agent/series/recorder.ts',
  'agent/series/ring-file.ts',
  'trust/catalog/known-servers.ts',
  'catalog/nodes/metadata-cluster.ts',
  'cli/server-access.ts',
  'trust/cli/trusting-fetch.ts',
  'client/agent-connection.ts',
  'trust/core/request-signature.ts',
  'trust/core/server-certificates.ts',
  'system/bounded-log.ts',
  'backups/engines/mysql/last-copy.ts',
  'engines/mysql/variables/persisted-variables.ts',
  'backups/engines/mysql/quiet-tables.ts',
  'ha/act/fail-over-log.ts',
  'ha/act/rebuild-request.ts',
  'ha/act/set-acknowledgements.ts',
  'backups/ha/watch/archive-states.ts',
  'http/rest/agents.ts',
  'http/sessions.ts',
  'trust/leadership/own-certificate.ts',
  'manager/alarms/alarm-messages.ts',
  'trust/manager/api-certificate.ts',
  'moves/manager/scheduled-drops.ts',
  'trust/manager/token-directory.ts',
  'missions/alarms/send-webhook.ts',
  'backups/missions/backup/try.ts',
  'moves/missions/expand-cluster/way-back.ts',
  'moves/missions/move-back/mission.ts',
  'moves/missions/repartition/record-source.ts',
  'backups/missions/restore/archive-step.ts',
  'backups/missions/restore/mission.ts',
  'backups/missions/logical/logical-restore.ts',
  'missions/nodes/clone-node.ts',
  'queries/sql/sql-console.ts',
  'backups/vault/logs/prune-logs.ts',
  'catalog/failovers.ts',
  'ha/watch/shard-watch.ts',
  'http/rest/moment.ts',
  'missions/nodes/life-cycle.ts',
  'setup/mysql.ts',
  'standby/missions/keep/follower.ts',
  'standby/missions/keep/keep-following.ts',
  'standby/missions/switch/give-up.ts',
  'standby/missions/switch/promote-mission.ts',
  'standby/missions/switch/settle.ts',
  'standby/missions/copy/keep-shards.ts',
  'imports/agent/operations/way-back.ts',
  'imports/agent/way-back/follow-back.ts',
  'imports/agent/way-back/old-database.ts',
  'imports/engines/postgres/rows/wal-stream.ts',
  'imports/engines/postgres/way-back/state.ts',
  'imports/missions/keep/slot.ts',
  'imports/missions/keep/worker.ts',
  'imports/queries/list-imports.ts',
  'standby/queries/list-pairs.ts',
]);

it('only the listed files use the time of day', async () => {
  const root = join(packageRoot(), 'src');
  const files = (await readdir(root, { recursive: true })).filter((file) => file.endsWith('.ts'));
  const found: string[] = [];
  for (const file of files) {
    if ((await readFile(join(root, file), 'utf8')).includes('Date.now()')) found.push(file);
  }
  expect(found.toSorted()).toEqual([...byTheTimeOfDay].toSorted());
});
