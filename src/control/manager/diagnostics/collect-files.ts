import { localFiles } from '../../../agent/diagnostics/local-files.ts';
import type { MachineFiles } from '../../../base/core/diagnostics/machine-files.ts';
import type { Home } from '../home.ts';
import type { Collection } from './collection.ts';
import type { Scope } from './scope.ts';

export const filesOfHome = (home: Home): MachineFiles =>
  localFiles({ stateDirectory: home.agentDirectory, home });

/** A machine that stops answering would cost the time of each of its files. */
const mostFailures = 3;

/** Adds the files of a machine that the archive does not have yet. */
export async function collectFiles(
  collection: Collection,
  { hostaddr, files }: { readonly hostaddr: string; readonly files: MachineFiles },
  { cluster, since, logBytes }: Scope,
): Promise<void> {
  const folder = `machines/${hostaddr}`;
  const listed = (await collection.attempt(`the files of ${folder}`, (signal) => files.list(signal))) ?? [];
  const present = new Set(collection.files.map(({ name }) => name));
  let failures = 0;
  for (const file of listed) {
    const name = `${folder}/${file.name}`;
    if (
      present.has(name) ||
      (cluster !== undefined && file.cluster !== null && file.cluster !== cluster.name)
    )
      continue;
    // Whoever unpacks the archive must not depend on the honesty of an agent.
    if (!/^[\w-][\w.-]*(?:\/[\w-][\w.-]*)*$/.test(file.name))
      collection.miss(name, 'its name has unusual characters');
    else if (failures >= mostFailures) collection.miss(name, 'the files before it could not be read');
    else {
      const request = { name: file.name, since: since?.getTime() ?? 0, logBytes };
      const content = await collection.attempt(name, (signal) => files.read(request, signal));
      failures = content === undefined ? failures + 1 : 0;
      if (content?.text === null && name.endsWith('.log')) collection.miss(name, 'the file does not exist');
      if (typeof content?.text === 'string') await collection.addText(name, content.text, content.isCut);
    }
  }
}
