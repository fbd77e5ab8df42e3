import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { packageRoot } from '../../../src/engines/package-root.ts';

/**
 * The clock of a machine can change at any time, so timeouts and delays use performance.now(). These files
 * need the time of day for names, or compare clocks on purpose.
 */
const byTheTimeOfDay = new Set([
  'agent/authentication.ts',
  'agent/monitoring/machine-metrics.ts',
  'agent/operations/archive-logs.ts',
  'agent/operations/follow-tables.ts',
  'agent/operations/operations.ts',
  'agent/series/recorder.ts',
  'agent/series/ring-file.ts',
  'catalog/known-servers.ts',
  'catalog/metadata-cluster.ts',
  'cli/server-access.ts',
  'cli/trusting-fetch.ts',
  'client/agent-connection.ts',
  'core/request-signature.ts',
  'core/server-certificates.ts',
  'engines/bounded-log.ts',
  'engines/mysql/last-copy.ts',
  'engines/mysql/persisted-variables.ts',
  'engines/mysql/quiet-tables.ts',
  'ha/act/fail-over-log.ts',
  'ha/act/rebuild-request.ts',
  'ha/act/set-acknowledgements.ts',
  'ha/watch/archive-states.ts',
  'http/rest/agents.ts',
  'http/sessions.ts',
  'leadership/own-certificate.ts',
  'manager/alarms/alarm-messages.ts',
  'manager/api-certificate.ts',
  'manager/scheduled-drops.ts',
  'manager/token-directory.ts',
  'missions/alarms/send-webhook.ts',
  'missions/backup/try.ts',
  'missions/expand-cluster/way-back.ts',
  'missions/move-back/mission.ts',
  'missions/repartition/record-source.ts',
  'missions/restore/archive-step.ts',
  'missions/restore/mission.ts',
  'missions/tables/logical-restore.ts',
  'missions/nodes/clone-node.ts',
  'queries/sql/sql-console.ts',
  'vault/logs/prune-logs.ts',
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
