import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { RecordStore } from '../../../agent/instance-record.ts';
import { readGroupState } from '../../manager/group-file.ts';
import type { Home } from '../../manager/home.ts';
import { isManagersHome } from '../../manager/secrets.ts';

/** What is lost when this home is deleted, besides the programs; empty if nobody needs it. */
export async function neededData(home: Home): Promise<readonly string[]> {
  const group = await readGroupState(home);
  const isMember = group?.phase === 'member';
  // The metadata server of a single manager only describes the clusters.
  const isAlone = isManagersHome(home) && !isMember;
  const nodes = (await instancesOf(home)).filter(
    ({ spec }) => !(isAlone && spec.labels['role'] === 'metadata'),
  );
  return [
    ...(isMember ? [`one of ${String(group.managers.length + 1)} managers`] : []),
    ...nodes.map(({ instanceId }) => instanceId),
  ];
}

async function instancesOf(home: Home) {
  const records = join(home.agentDirectory, 'instances');
  return existsSync(records) ? (await RecordStore.open(records)).load() : [];
}
