import type { SnapshotItem } from '../../../core/definition-snapshot.ts';
import { textOf, textOrNull, type SqlRow } from '../../sql.ts';
import { quoteIdentifier } from '../quote.ts';
import type { DumpedObject } from './archive.ts';
import { leftOut } from './description.ts';

/** Turns the dump of a database into items of a snapshot. */

export type Query = (text: string) => Promise<readonly SqlRow[]>;

/** @param notes for the extension, each with its semicolon */
export const itemOf = (source: string, role = '', notes = ''): SnapshotItem => ({
  role,
  // Any shard will do for a table that the marks make a mirrored one.
  shard: 1,
  source: `/*kluster ${notes}TimeZone=UTC;usual*/ ${source}`,
});

const skippedKinds =
  /^(?:ENCODING|STDSTRINGS|SEARCHPATH|DATABASE.*|pg_largeobject.*|BLOB.*|LARGE OBJECTS?|SEQUENCE SET|.* DATA)$/;

/** They run nobody's code, and belong to the object that they need first. */
const attributeKinds: ReadonlySet<string> = new Set(['COMMENT', 'SECURITY LABEL', 'ACL']);

/** pg_dump makes an extension from its members, but their rows come only from its script. */
const selectExtensions = `
  SELECT extname::text AS name, pg_get_userbyid(extowner)::text AS owner,
         format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %s %s', extname, extnamespace::regnamespace,
                (SELECT 'VERSION ' || quote_literal(extversion) FROM pg_available_extensions WHERE name = extname AND default_version <> extversion)) AS source
    FROM pg_extension`;

const selectShards = `
  SELECT ftrelid::text AS oid, substr(one, 7) AS shard FROM pg_foreign_table, unnest(ftoptions) AS one WHERE one ~ '^shard=[0-9]+$'`;

/** The order of their OIDs decides to which index a foreign key refers, and in which order keys are checked. */
function inOriginalOrder(objects: readonly DumpedObject[]): readonly DumpedObject[] {
  const runOf = ({ kind }: DumpedObject): string => (kind === 'CONSTRAINT' ? 'INDEX' : kind);
  const runs: { readonly kind: string; readonly members: DumpedObject[] }[] = [];
  for (const object of objects) {
    const last = runs.at(-1);
    if (last?.kind === runOf(object)) last.members.push(object);
    else runs.push({ kind: runOf(object), members: [object] });
  }
  return runs.flatMap(({ kind, members }) =>
    kind === 'INDEX' || kind === 'FK CONSTRAINT' ? members.toSorted((a, b) => a.oid - b.oid) : members,
  );
}

/** For a member of an extension, pg_dump first repeats the privileges that the script has given. */
const isOnlyInitial = ({ definition }: DumpedObject): boolean =>
  definition.trimEnd().endsWith('set_record_init_privs(false);');

export async function dumpedItems(
  query: Query,
  dump: readonly DumpedObject[],
): Promise<readonly SnapshotItem[]> {
  const rows = await query(`WITH RECURSIVE ${leftOut} SELECT class || '.' || id AS address FROM left_out`);
  const addresses = new Set(rows.map((row) => textOf(row, 'address')));
  const extensions = new Map((await query(selectExtensions)).map((row) => [textOf(row, 'name'), row]));
  const shards = new Map(
    (await query(selectShards)).map((row) => [textOf(row, 'oid'), Number(textOrNull(row, 'shard'))]),
  );
  const isGiven = ({ address, kind, name }: DumpedObject): boolean =>
    addresses.has(address) || (name === 'kluster' && (kind === 'SCHEMA' || kind === 'EXTENSION'));
  const given = new Set(dump.filter(isGiven).map(({ id }) => id));
  const wanted = dump.filter((object) => {
    const { id, kind, name, needs, definition } = object;
    if (
      skippedKinds.test(kind) ||
      given.has(id) ||
      (attributeKinds.has(kind) && name.startsWith('LARGE OBJECT'))
    )
      return false;
    if (kind === 'SHELL TYPE')
      return !dump.some((type) => given.has(type.id) && type.schema === object.schema && type.name === name);
    if (kind === 'ACL')
      return !isOnlyInitial(object) && !definition.trimEnd().endsWith('"pg_authid" TO "kluster_pooler";');
    return object.oid !== 0 || !given.has(needs[0] ?? 0);
  });
  const defining = ({ kind, name, owner, oid, definition }: DumpedObject): SnapshotItem => {
    const extension = kind === 'EXTENSION' ? extensions.get(name) : undefined;
    if (extension !== undefined) return itemOf(textOf(extension, 'source'), textOf(extension, 'owner'));
    if (kind === 'SCHEMA' && name === 'public')
      return itemOf(`ALTER SCHEMA public OWNER TO ${quoteIdentifier(owner)}`);
    const item = itemOf(definition, owner);
    return { ...item, shard: shards.get(String(oid)) ?? item.shard };
  };
  const isLate = ({ kind }: DumpedObject): boolean => attributeKinds.has(kind) || kind === 'DEFAULT ACL';
  return [
    ...inOriginalOrder(wanted.filter((object) => !isLate(object))).map(defining),
    ...wanted.filter(isLate).map(({ definition }) => itemOf(definition)),
  ];
}
