import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { unlessMissing } from '../../base/core/errors/has-code.ts';
import { parseInstanceRecord } from '../instance-record.ts';

/** The instances of a state directory with their versions. It only reads, because their agent may run. */
export async function pinnedInstances(
  stateDirectory: string,
): Promise<readonly { instanceId: string; engine: string; version: string }[]> {
  const directory = join(stateDirectory, 'instances');
  const names = (await unlessMissing(readdir(directory))) ?? [];
  const files = names.filter((name) => name.endsWith('.json')).map((name) => join(directory, name));
  const texts = await Promise.all(files.map((file) => unlessMissing(readFile(file, 'utf8'))));
  return texts
    .filter((text) => text !== undefined)
    .map((text) => parseInstanceRecord(JSON.parse(text)))
    .map(({ instanceId, spec, engineVersion }) => ({
      instanceId,
      engine: spec.engine,
      version: engineVersion,
    }));
}
