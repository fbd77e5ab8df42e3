import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClientConfig } from 'pg';
import { expect } from 'vitest';
import { quoteIdentifier } from '../../../src/base/engines/postgres/quote.ts';
import { succeeds } from '../command-line.ts';
import type { ProcessInstallation } from '../installation-process.ts';
import { ownDirectory } from '../scratch.ts';
import { contentOf, type Content } from './content.ts';
import { runJob } from './jobs.ts';
import { oddDatabase } from './names.ts';
import { connect } from './twins.ts';

/** A copy as SQL text has no privileges. */
const withoutGrants = ({ definitions = [], ...rows }: Content): Content => ({
  ...rows,
  definitions: definitions.filter((line) => !line.endsWith(' granted')),
});

/** @param target an empty database of another cluster, into which psql loads the `logical_backup` of the cluster's database */
export async function expectTextCopy(
  installation: ProcessInstallation,
  cluster: number,
  target: ClientConfig,
  content: Content,
): Promise<void> {
  const database = quoteIdentifier(oddDatabase);
  const paras = { cluster_id: cluster, backup_type: 'db', db_table: database };
  await runJob(installation, { jobType: 'logical_backup', paras });
  const home = installation.home.directory;
  const chosen = ['--cluster', String(cluster)];
  const file = join(await ownDirectory(), 'copy.sql');
  await writeFile(file, await succeeds(home, 'fetch-table', ...chosen, '--db-table', database));
  const { host, port, user, password } = target;
  const url = `postgresql://${String(user)}:${encodeURIComponent(String(password))}@${String(host)}:${String(port)}/${encodeURIComponent(oddDatabase)}`;
  await succeeds(home, 'connect', ...chosen, '--', '-X', '-d', url, '-v', 'ON_ERROR_STOP=1', '-f', file);
  const session = await connect(target);
  try {
    expect(withoutGrants(await contentOf(session)), 'the copy as SQL text').toEqual(withoutGrants(content));
  } finally {
    await session.end();
  }
}
