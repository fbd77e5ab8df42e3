import Type from 'typebox';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { someNames } from '../../../core/definitions.ts';
import { Digests, type ImportPlan } from '../../../core/plan.ts';
import { inUserSchema, isImportName, typedRows } from './catalog-query.ts';
import { catalogColumns, presentParts, type Part } from './fingerprint-parts.ts';
import { firstParts } from './first-fingerprint.ts';

type Fingerprint = ImportPlan['fingerprint'];

const isWatched = 'name NOT IN (SELECT json_array_elements_text($3))';

const hashOf = (text: string): string => `hashtextextended(${text} COLLATE "C", 0)`;

/** The name and the digest of each object. @param further hashes that follow from the rows of `part` */
const objectsQuery = (parts: readonly Part[], further = ''): string => `
  WITH relation AS MATERIALIZED (
    SELECT * FROM pg_class, concat(CASE relkind WHEN 'S' THEN 'sequence ' WHEN 'v' THEN 'view ' WHEN 'm' THEN 'materialized view '
                                                WHEN 'c' THEN 'type ' ELSE 'table ' END, oid::regclass) AS name
     WHERE relkind NOT IN ('i', 'I', 't') AND ${inUserSchema('relnamespace')} AND NOT ${isImportName('relname')} AND ${isWatched}
  ), part AS (
    SELECT name, catalog, oid, ${hashOf('content')} AS hash FROM (${parts.join(' UNION ALL ')}) AS one (name, catalog, oid, content))
  SELECT name, sum(hash)::text AS digest FROM (SELECT name, hash FROM part ${further}) AS hashed WHERE ${isWatched} GROUP BY name`;

/** Overloaded functions share a name, and so do a table and its rules. The import does not copy the comment of an extension. */
const comments = `UNION ALL
  SELECT name, ${hashOf('(hash, objsubid, description)::text')}
    FROM part JOIN pg_description ON classoid = catalog AND objoid = oid WHERE catalog <> 'pg_extension'::regclass`;

const firstObjects = objectsQuery(firstParts);

async function completeObjects(source: SqlSession): Promise<string> {
  const Row = Type.Object({ catalog: Type.String(), columns: Type.Array(Type.String()) });
  const rows = await typedRows(source, Row, catalogColumns);
  return objectsQuery(
    presentParts(new Map(rows.map(({ catalog, columns }) => [catalog, columns]))),
    comments,
  );
}

const whole = `sum(hashtextextended((name || ' ' || digest) COLLATE "C", 0))::text`;

const Texts = Type.Array(Type.String());
const Digest = Type.Object({ digest: Type.String() });

/** Roles belong to the whole server. Those count that this database names, and the members of these. */
const subjects = `
  SELECT ARRAY(SELECT attrelid || '.' || attnum FROM pg_attribute WHERE atthasmissing AND atthasdef) AS "lazyColumns",
         ARRAY(WITH RECURSIVE used (oid) AS (
                 SELECT refobjid FROM pg_shdepend, pg_database d
                  WHERE d.datname = current_database() AND d.oid IN (dbid, objid) AND refclassid = 'pg_authid'::regclass
                 UNION SELECT member FROM used JOIN pg_auth_members ON roleid = used.oid)
               SELECT rolname::text FROM used JOIN pg_roles USING (oid) WHERE NOT ${isImportName('rolname')}) AS roles`;

const rolePrefix = 'role ';

function parametersOf(fingerprint: Fingerprint): readonly string[] {
  const roles = Object.keys(fingerprint.objects).filter((name) => name.startsWith(rolePrefix));
  return [
    fingerprint.lazyColumns,
    roles.map((name) => name.slice(rolePrefix.length)),
    fingerprint.ignored ?? [],
  ].map((list) => JSON.stringify(list));
}

async function readDigests(
  source: SqlSession,
  objects: string,
  parameters: readonly string[],
): Promise<Pick<Fingerprint, 'digest' | 'objects'>> {
  const query = `SELECT ${whole} AS digest, json_object_agg(name, digest) AS objects FROM (${objects}) AS object`;
  // The names of the objects depend on the search path.
  const [path = {}] = await source.rows("SELECT current_setting('search_path') AS path");
  await source.query("SET search_path = ''");
  const [row = { digest: '', objects: {} }] = await typedRows(source, Digests, query, parameters);
  await source.rows("SELECT set_config('search_path', $1, false)", [textOf(path, 'path')]);
  return row;
}

/** `ignored`: the names of objects that may change. */
export async function readFingerprint(
  source: SqlSession,
  ignored: readonly string[] = [],
): Promise<Fingerprint> {
  const [row] = await typedRows(source, Type.Object({ lazyColumns: Texts, roles: Texts }), subjects);
  const { lazyColumns = [], roles = [] } = row ?? {};
  const parameters = [lazyColumns, roles, ignored].map((list) => JSON.stringify(list));
  // In this order, a caller that finds no change afterwards knows that both describe the same definitions.
  const complete = await readDigests(source, await completeObjects(source), parameters);
  const first = await readDigests(source, firstObjects, parameters);
  return { ...first, complete, lazyColumns, ignored: [...ignored] };
}

/** What has changed since the fingerprint was read, in words. If nothing has, and the search path is empty, this takes two queries and no locks. */
export async function changedDefinitions(
  source: SqlSession,
  fingerprint: Fingerprint,
): Promise<readonly string[]> {
  const stored = fingerprint.complete ?? fingerprint;
  const objects = stored === fingerprint ? firstObjects : await completeObjects(source);
  const parameters = parametersOf(fingerprint);
  const [now] = await typedRows(
    source,
    Digest,
    `SELECT ${whole} AS digest FROM (${objects}) AS object`,
    parameters,
  );
  if (now?.digest === stored.digest) return [];
  const before = new Map(Object.entries(stored.objects));
  const after = new Map(Object.entries((await readDigests(source, objects, parameters)).objects));
  const verb = (name: string): string => {
    if (!before.has(name)) return 'created';
    return after.has(name) ? 'changed' : 'dropped or renamed';
  };
  const isTable = (name: string): number => Number(name.startsWith('table '));
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((name) => before.get(name) !== after.get(name))
    .toSorted((one, other) => isTable(other) - isTable(one) || one.localeCompare(other))
    .map((name) => `${name} (${verb(name)})`);
}

/** @throws KlusterError import_source_changed */
export async function requireSameDefinitions(source: SqlSession, fingerprint: Fingerprint): Promise<void> {
  const changes = await changedDefinitions(source, fingerprint);
  if (changes.length === 0) return;
  throw new KlusterError(
    'import_source_changed',
    `DDL on the source has changed definitions: ${someNames(changes)}`,
  );
}
