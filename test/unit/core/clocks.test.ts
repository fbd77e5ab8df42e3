import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { packageRoot } from '../../../src/base/system/package-root.ts';

/**
 * The clock of a machine can change at any time, so timeouts and delays use performance.now(). These files
 * need the time of day for names, or compare clocks on purpose.
 */
const byTheTimeOfDay = new Set([
  'agent/trust/authentication.ts',
  'agent/monitoring/machine-metrics.ts',
  'base/core/model.ts',
  'control/manager/alarms/problems.ts',
  'features/machines/missions/drain.ts',
  'features/backups/agent/operations/archive-logs.ts',
  'base/changes/pipeline/follow.ts',
  'agent/operations/operations.ts',
  'agent/series/recorder.ts',
  'agent/series/ring-file.ts',
  'control/catalog/trust/known-servers.ts',
  'control/catalog/nodes/metadata-cluster.ts',
  'control/cli/server-access.ts',
  'control/cli/trusting-fetch.ts',
  'base/client/agent-connection.ts',
  'base/core/trust/request-signature.ts',
  'base/core/trust/server-certificates.ts',
  'base/system/bounded-log.ts',
  'base/engines/template.ts',
  'base/engines/mysql/copies/last-copy.ts',
  'base/engines/mysql/variables/persisted-variables.ts',
  'base/engines/mysql/copies/quiet-tables.ts',
  'control/ha/act/fail-over-log.ts',
  'control/ha/act/rebuild-request.ts',
  'control/ha/act/set-acknowledgements.ts',
  'control/queries/archive-states.ts',
  'control/catalog/history/audit.ts',
  'control/catalog/jobs.ts',
  'control/catalog/logs/compaction.ts',
  'control/manager/retention.ts',
  'control/ha/act/purge-logs.ts',
  'control/http/rest/agents.ts',
  'control/http/sessions.ts',
  'control/leadership/own-certificate.ts',
  'control/manager/alarms/alarm-messages.ts',
  'control/manager/api-certificate.ts',
  'features/moves/manager/scheduled-drops.ts',
  'control/manager/token-directory.ts',
  'control/missions/alarms/send-webhook.ts',
  'features/backups/missions/backup/shared-image.ts',
  'features/backups/missions/backup/try.ts',
  'features/moves/missions/expand-cluster/way-back.ts',
  'features/moves/missions/move-back/mission.ts',
  'features/moves/missions/repartition/record-source.ts',
  'features/backups/missions/restore/archive-step.ts',
  'features/backups/missions/clone/present.ts',
  'features/backups/missions/restore/choose-backup.ts',
  'features/backups/missions/logical/logical-restore.ts',
  'control/missions/nodes/clone-node.ts',
  'control/queries/sql/sql-console.ts',
  'features/backups/vault/logs/prune-logs.ts',
  'control/catalog/failovers.ts',
  'control/ha/watch/shard-watch.ts',
  'control/http/rest/moment.ts',
  'control/missions/nodes/life-cycle.ts',
  'control/setup/mysql-versions.ts',
  'control/setup/replaced-builds.ts',
  'features/standby/missions/keep/follower.ts',
  'features/standby/missions/keep/keep-following.ts',
  'features/standby/missions/switch/give-up.ts',
  'features/standby/missions/switch/promote-mission.ts',
  'features/standby/missions/switch/settle.ts',
  'features/standby/missions/copy/keep-shards.ts',
  'features/imports/agent/operations/way-back.ts',
  'features/imports/agent/way-back/follow-back.ts',
  'features/imports/agent/way-back/old-database.ts',
  'features/imports/engines/postgres/rows/wal-stream.ts',
  'features/imports/engines/postgres/way-back/state.ts',
  'features/imports/missions/keep/slot.ts',
  'features/imports/missions/keep/worker.ts',
  'features/imports/queries/list-imports.ts',
  'control/queries/pairs.ts',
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
