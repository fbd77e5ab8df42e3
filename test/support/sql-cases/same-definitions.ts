import { chown, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { storeSnapshot } from '../../../src/control/catalog/logs/definition-snapshots.ts';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import { engineUser } from '../../../src/base/engines/installation/installation.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { awaitDefinitions, begunSnapshot } from '../../../src/base/engines/postgres/definitions.ts';
import { appliedDefinition } from '../../../src/base/engines/postgres/routes.ts';
import { settingsStatement } from '../../../src/base/engines/postgres/session-settings.ts';
import {
  describingSettings,
  selectDescription,
} from '../../../src/base/engines/postgres/snapshots/description.ts';
import { takeSnapshot } from '../../../src/base/engines/postgres/snapshots/take-snapshot.ts';
import { textOf, type SqlAddress, type SqlSession } from '../../../src/base/engines/sql.ts';
import {
  computeNodeSettings,
  joinComputeNode,
  postgresWithExtension,
  type ComputeEngines,
} from '../compute-engines.ts';
import { startPostgresIn } from '../postgres-process.ts';
import { reservePort } from '../run/reserved-port.ts';

export interface ComparedDatabases {
  /** Its password differs. */
  readonly application: string;
  readonly databases: readonly string[];
}

const deadlineMs = 600_000;
const shownLength = 200;

async function linesOf(address: SqlAddress, application: string): Promise<ReadonlyMap<string, string>> {
  const rows = await withPostgres(address, AbortSignal.timeout(deadlineMs), async (session) => {
    await session.query(settingsStatement(describingSettings));
    return session.rows(
      `SELECT name, concat_ws(' | ', common, detail, own) AS line FROM (${selectDescription(application)}) AS lines`,
    );
  });
  return new Map(rows.map((row) => [textOf(row, 'name'), textOf(row, 'line')]));
}

/** What the doctor compares, in whole lines. The addresses have superusers. */
export async function definitionDifferences(
  one: SqlAddress,
  other: SqlAddress,
  { application, databases }: ComparedDatabases,
): Promise<readonly string[]> {
  const signal = AbortSignal.timeout(deadlineMs);
  const found: string[] = [];
  const entry = Math.max(
    ...(await Promise.all([one, other].map((node) => withPostgres(node, signal, appliedDefinition)))),
  );
  for (const node of [one, other])
    await withPostgres(node, signal, (session) =>
      awaitDefinitions(session, `port ${node.port}`, entry, signal),
    ).catch((error: unknown) => found.push(errorText(error)));
  // After a failed proof, the lines tell why.
  if (found.some((failure) => !failure.includes('does not give the same'))) return found;
  for (const database of databases) {
    const [here, there] = await Promise.all([
      linesOf({ ...one, database }, application),
      linesOf({ ...other, database }, application),
    ]);
    for (const name of new Set([...here.keys(), ...there.keys()])) {
      const [first = 'missing', second = 'missing'] = [here.get(name), there.get(name)];
      if (first === second) continue;
      const from = Math.max(
        0,
        first.split('').findIndex((letter, at) => letter !== second[at]) - shownLength / 4,
      );
      found.push(
        [
          `the compute nodes differ in ${name}:`,
          ...[first, second].map((line) => line.slice(from, from + shownLength)),
        ].join('\n  '),
      );
    }
  }
  return found;
}

let lastNode = 100;

/**
 * Makes a compute node from a snapshot of the first one, for the time of `work`.
 * @param place `directory` must be accessible for engines
 */
export async function withNodeFromSnapshot<Result>(
  engines: Pick<ComputeEngines, 'address' | 'topology' | 'metadata'>,
  { directory, application }: { readonly directory: string; readonly application: string },
  work: (node: SqlAddress) => Promise<Result>,
): Promise<Result> {
  const { address, metadata, topology } = engines;
  const signal = AbortSignal.timeout(deadlineMs);
  const inMetadata = (change: (session: SqlSession) => Promise<void>): Promise<void> =>
    withMysql(
      {
        hostaddr: metadata.hostaddr,
        port: metadata.port,
        ...topology.account,
        database: metadata.currentDatabase,
      },
      signal,
      change,
    );
  const entry = await withPostgres(address, signal, appliedDefinition);
  const login = {
    host: address.hostaddr,
    port: address.port,
    user: address.user,
    password: address.password,
  };
  const snapshot = await takeSnapshot({
    installation: await postgresWithExtension(),
    login,
    application,
    signal,
  });
  await inMetadata((session) =>
    storeSnapshot(session, clusterId(topology.cluster_id), { entry, ...snapshot }),
  );
  const [home, { uid, gid }, { port }] = [
    await mkdtemp(join(directory, 'node-')),
    await engineUser(),
    await reservePort(address.hostaddr),
  ];
  await chown(home, uid, gid);
  const server = await startPostgresIn(
    home,
    { hostaddr: address.hostaddr, port },
    await computeNodeSettings(),
  );
  const id = (lastNode += 1);
  try {
    await joinComputeNode(engines, server.address, id);
    const result = await work(server.address);
    if ((await withPostgres(server.address, signal, begunSnapshot)) !== entry)
      throw new Error('the node has not used the snapshot');
    return result;
  } finally {
    await server.stop();
    await rm(home, { recursive: true });
    await inMetadata(async (session) => {
      for (const table of ['ddl_progress', 'members', 'lock_answers', 'leases'])
        await session.execute(`DELETE FROM kluster_all_${table} WHERE comp_id = ?`, [id]);
    });
  }
}
