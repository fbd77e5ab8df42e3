import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import {
  haveSameContents,
  listObjects,
  objectDigest,
  objectStatements,
  readingObjects,
  type LargeObject,
} from '../../../../../base/engines/postgres/large-objects.ts';
import { quoteText } from '../../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { someNames } from '../../../core/definitions.ts';
import { foreignObjectOwners, inSnapshot, userLargeObjects } from '../definitions/catalog-query.ts';
import { gateName } from './source-gate.ts';

// Logical decoding does not deliver large objects. So a switch copies them before its pause, and in the pause only those that
// have changed since.
//
// The extension gives an object a random positive version with each write. A cut-over makes those of its copies negative, so they
// can be recognised until an application writes to them.

interface Copying {
  /** For the gate of the cluster; null if the objects go to the source. */
  readonly pass: string | null;
  /** Whether programs may still change objects on the other side. It then loses none, and keeps its contents of unchanged copies. */
  readonly isShared: boolean;
}

/** The cheapest sign of a change that the session may read; null if there are no objects. */
async function stampIn(session: SqlSession): Promise<string | null> {
  const [row = {}] = await session.rows(
    `SELECT EXISTS (SELECT FROM ${userLargeObjects}) AS has_objects, to_regclass('kluster.large_objects') IS NOT NULL AS has_versions,
            has_table_privilege('pg_largeobject', 'SELECT') AS has_pages`,
  );
  if (row['has_objects'] !== true) return null;
  if (row['has_versions'] === true)
    return '(SELECT version FROM kluster.large_objects WHERE id = object.oid)';
  return row['has_pages'] === true
    ? "(SELECT sum(hashtextextended(concat_ws(' ', pageno, xmin), 0)) FROM pg_largeobject WHERE loid = object.oid)"
    : objectDigest('object.oid');
}

async function requireSharedObjects(cluster: SqlSession): Promise<void> {
  const [row] = await cluster.rows("SELECT to_regproc('kluster.lo_open') IS NOT NULL AS shares");
  if (row?.['shares'] === true) return;
  throw new KlusterError(
    'import_obstacles',
    'the compute node has an extension before 1.9, and cannot store large objects on the shards: update and restart the compute nodes',
  );
}

/** Other roles may have created objects since the check. */
export async function requireReadableObjects(source: SqlSession): Promise<void> {
  const owners = (await source.rows(foreignObjectOwners)).map((row) => textOf(row, 'name'));
  if (owners.length > 0)
    throw new KlusterError(
      'import_obstacles',
      `the source has large objects of ${someNames(owners)}: grant these roles to the role of the import`,
    );
}

/** For objects that were left out. Those that are newer than the gate can be from an earlier attempt to return. */
export async function requireFreeObjectIds(
  source: SqlSession,
  cluster: SqlSession,
  name: string,
): Promise<void> {
  const ids = (await listObjects(cluster)).map(({ id }) => String(id));
  const taken = await source.rows(
    `SELECT object.oid::text AS id FROM pg_largeobject_metadata AS object, pg_namespace AS gate
      WHERE nspname = $1 AND object.oid = ANY ($2::oid[]) AND age(object.xmin) NOT BETWEEN 0 AND age(gate.xmin) ORDER BY object.oid`,
    [gateName(name), textArray(ids)],
  );
  if (taken.length > 0)
    throw new KlusterError(
      'import_obstacles',
      `the return would overwrite large objects of the source that were left out: ${someNames(taken.map((row) => textOf(row, 'id')))}. Unlink them on one side`,
    );
}

/** Deletes what a cut-over has copied before it gave up. The session needs a pass. */
export async function unlinkCopiedObjects(cluster: SqlSession): Promise<void> {
  if ((await cluster.rows("SELECT WHERE to_regclass('kluster.large_objects') IS NOT NULL")).length === 0)
    return;
  for (const row of await cluster.rows(
    'SELECT id::text FROM kluster.large_objects WHERE version < 0',
    [],
    readingObjects,
  ))
    await cluster.rows('SELECT lo_unlink($1)', [textOf(row, 'id')]);
}

/** Replaces the comment, owner and privileges of an object. */
async function describeAgain(session: SqlSession, { id, description }: LargeObject): Promise<void> {
  const [row = {}] = await session.rows(
    `SELECT concat(format('COMMENT ON LARGE OBJECT %s IS NULL;', $1::oid),
              string_agg(format('REVOKE ALL ON LARGE OBJECT %s FROM %s CASCADE;', oid, coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC')), '')) AS reset
       FROM pg_largeobject_metadata, aclexplode(nullif(lomacl, '{}')) WHERE oid = $1 AND grantee <> lomowner`,
    [id],
  );
  await session.query(textOf(row, 'reset') + description);
}

/** For one switch. Only this class may write large objects to the other side meanwhile. */
export class ObjectCopy {
  readonly #copying: Copying;
  /** What the other side has, with the stamps of this side; null: not compared yet. */
  #there: Map<number, { readonly description: string; readonly stamp: string | null }> | undefined;

  constructor(copying: Copying) {
    this.#copying = copying;
  }

  /** The sessions are in no transaction. After an error they must be closed. */
  async catchUp(from: SqlSession, to: SqlSession): Promise<void> {
    const there = (this.#there ??= new Map(
      (await listObjects(to, { from: userLargeObjects })).map(({ id, description }) => [
        id,
        { description, stamp: null },
      ]),
    ));
    const gone = new Set(this.#copying.isShared ? [] : there.keys());
    const stamp = await stampIn(from);
    if (stamp !== null) {
      if (this.#copying.pass !== null) await requireSharedObjects(to);
      await inSnapshot(from, async () => {
        for (const object of await listObjects(from, { from: userLargeObjects, stamp })) {
          gone.delete(object.id);
          const known = there.get(object.id);
          if (
            this.#copying.isShared &&
            object.stamp.startsWith('-') &&
            known !== undefined &&
            known.description !== ''
          ) {
            if (known.description !== object.description) await describeAgain(to, object);
          } else if (!(await this.#isThere(from, to, object)))
            await this.#replace(to, object.id, async () => {
              for await (const statement of objectStatements(from, object.id)) await to.query(statement);
              await to.query(object.description);
              if (this.#copying.pass !== null)
                await to.rows('UPDATE kluster.large_objects SET version = ~version WHERE id = $1', [
                  object.id,
                ]);
            });
          there.set(object.id, object);
        }
      });
    }
    for (const id of gone) {
      await this.#replace(to, id);
      there.delete(id);
    }
  }

  async #isThere(
    from: SqlSession,
    to: SqlSession,
    { id, description, stamp }: LargeObject,
  ): Promise<boolean> {
    const known = this.#there?.get(id);
    if (known?.description !== description) return false;
    return known.stamp === null ? haveSameContents(from, to, id) : known.stamp === stamp;
  }

  async #replace(to: SqlSession, id: number, create?: () => Promise<void>): Promise<void> {
    const { pass } = this.#copying;
    // After an error nobody knows whether it was committed.
    this.#there?.set(id, { description: '', stamp: null });
    await to.query(
      `BEGIN; ${pass === null ? '' : `SET LOCAL kluster.write_pass = ${quoteText(pass)};`}
       SELECT lo_unlink(oid) FROM pg_largeobject_metadata WHERE oid = ${String(id)}`,
    );
    await create?.();
    await to.query('COMMIT');
  }
}
