import Type, { type Static } from 'typebox';
import { keepProxyDirectory, proxySchema } from '../../../../base/engines/mysql/proxy-directory.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { numberOf, textOf, type SqlRow, type SqlSession } from '../../../../base/engines/sql.ts';
import { raiseFence } from './definitions/await-readers.ts';
import { shutOutFollowers } from './position.ts';

/** What a shard stores about the servers of its own cluster. A copy must not bring that of the other side. */
export const OwnTables = Type.Object({
  /** They keep compute nodes away that have missed definitions. */
  fences: Type.Array(Type.Object({ comp: Type.Integer(), fence: Type.String() })),
  /** Proxies ignore a directory with a lower turn than they have seen. Null without proxies. */
  proxyTurn: Type.Union([Type.Integer(), Type.Null()]),
});
export type OwnTables = Static<typeof OwnTables>;

const fences = 'kunlun_sysdb.kluster_fences';
const directory = `${proxySchema}.kluster_directory`;
/** ER_BAD_DB_ERROR, ER_NO_SUCH_TABLE */
const missing: ReadonlySet<number | undefined> = new Set([1049, 1146]);

function rowsOf(session: SqlSession, table: string): Promise<readonly SqlRow[]> {
  return session.query(`SELECT * FROM ${table}`).catch((error: unknown) => {
    if (error instanceof EngineSqlError && missing.has(error.errno)) return [];
    throw error;
  });
}

export async function readOwnTables(session: SqlSession): Promise<OwnTables> {
  const [proxies] = await rowsOf(session, directory);
  return {
    fences: (await rowsOf(session, fences)).map((row) => ({
      comp: numberOf(row, 'comp_id'),
      fence: textOf(row, 'fence'),
    })),
    proxyTurn: proxies === undefined ? null : numberOf(proxies, 'turn'),
  };
}

/** For a copy. */
export async function dropDonorsTables(session: SqlSession): Promise<void> {
  await session.query(`DROP TABLE IF EXISTS ${fences}`);
  await session.query(`DROP DATABASE IF EXISTS ${proxySchema}`);
  // The donor may have been a standby itself.
  await shutOutFollowers(session);
}

/** Can be repeated. */
export async function restoreOwnTables(
  session: SqlSession,
  own: OwnTables,
  servers: Parameters<typeof keepProxyDirectory>[1],
): Promise<void> {
  for (const { comp, fence } of own.fences) await raiseFence(session, comp, fence);
  if (own.proxyTurn === null) return;
  await keepProxyDirectory(session, servers);
  await session.execute(`UPDATE ${directory} SET turn = GREATEST(turn, ?)`, [own.proxyTurn + 1]);
}
