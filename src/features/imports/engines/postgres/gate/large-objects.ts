import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import {
  haveSameContents,
  listObjects,
  objectDigest,
  objectStatements,
  type LargeObject,
} from '../../../../../base/engines/postgres/large-objects.ts';
import { quoteText } from '../../../../../base/engines/postgres/quote.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { inSnapshot, userLargeObjects } from '../definitions/catalog-query.ts';

// Logical decoding does not deliver large objects. So a switch copies them before its pause, and in the pause only those that
// have changed since.

interface Copying {
  /** For the gate of the cluster; null if the objects go to the source. */
  readonly pass: string | null;
  /** Whether the other side loses the objects that this one lacks. */
  readonly deletes: boolean;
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
    const gone = new Set(this.#copying.deletes ? there.keys() : []);
    const stamp = await stampIn(from);
    if (stamp !== null) {
      if (this.#copying.pass !== null) await requireSharedObjects(to);
      await inSnapshot(from, async () => {
        for (const object of await listObjects(from, { from: userLargeObjects, stamp })) {
          gone.delete(object.id);
          if (!(await this.#isThere(from, to, object)))
            await this.#replace(to, object.id, async () => {
              for await (const statement of objectStatements(from, object.id)) await to.query(statement);
              await to.query(object.description);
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
