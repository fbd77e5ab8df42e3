/** Divides the load of a logical restore by owners, so that the constraints of a table run with no more rights than its owner has. */
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import { freeSequencesOf } from '../../engines/named-tables.ts';
import { patternOf, selectionOptions, type SelectedTable, type Selected } from './dump-program.ts';
import { namesParameter } from './selected-tables.ts';

export interface OwnerLoad {
  readonly owner: string;
  /** The options of pg_dump that select the rows and the positions of sequences. */
  readonly options: readonly string[];
}

export interface Loads {
  readonly loads: readonly OwnerLoad[];
  /** The selected tables and views, with all sequences. */
  readonly relations: readonly SelectedTable[];
  readonly complaints: readonly string[];
}

/** The given relations that exist, and their sequences. */
const selectRelations = `
  WITH given AS (SELECT to_regclass(name)::oid AS oid FROM json_array_elements_text($1::json) AS name)
  SELECT nspname AS schema, relname AS name, pg_get_userbyid(relowner) AS owner, relkind IN ('r', 'f', 'S') AS has_data,
         EXISTS (SELECT FROM pg_foreign_table JOIN pg_foreign_server ON pg_foreign_server.oid = ftserver
                  WHERE ftrelid = pg_class.oid AND srvname = 'kluster' AND 'managed=true' = ANY (ftoptions) IS NOT TRUE) AS is_mapped,
         pg_class.oid::regclass::text AS shown
    FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
   WHERE pg_class.oid IN (SELECT oid FROM given)
      OR relkind = 'S' AND pg_class.oid IN (
           SELECT objid FROM pg_depend JOIN given ON refobjid = given.oid WHERE classid = 'pg_class'::regclass AND refclassid = classid)
   ORDER BY 1, 2`;

/** The definitions must be in the target already. */
export async function loadsOf(from: SqlSession, to: SqlSession, selected: Selected): Promise<Loads> {
  const names = namesParameter([...selected.tables, ...(await freeSequencesOf(from, selected))]);
  const relations = (await to.rows(selectRelations, [names])).map((row) => ({
    schema: textOf(row, 'schema'),
    table: textOf(row, 'name'),
    shown: textOf(row, 'shown'),
    owner: textOf(row, 'owner'),
    // The restore has not created the MySQL table of such a one, so it can be in use.
    isMapped: row['is_mapped'] === true,
    hasRows: row['has_data'] === true && row['is_mapped'] === false,
  }));
  const mapped = relations.filter(({ isMapped }) => isMapped);
  // In the order of pg_dump, as far as owners allow. With partitioned tables, because an identity is only dumped with its table.
  const shares = [...Map.groupBy(relations, ({ owner }) => owner)].filter(([, share]) =>
    share.some(({ hasRows }) => hasRows),
  );
  // The largest share is not listed, which keeps the commands short. It also has what nobody has named, such as the rows of extensions.
  const [[largest] = []] = shares.toSorted(([, a], [, b]) => b.length - a.length);
  const without = (tables: readonly SelectedTable[]): readonly string[] =>
    tables.map((one) => `--exclude-table-data=${patternOf(one)}`);
  return {
    loads: shares.map(([owner, share]) => ({
      owner,
      options: [
        ...without(mapped),
        ...(owner === largest
          ? [...selectionOptions(selected), ...without(relations.filter((one) => one.owner !== owner))]
          : share.map((one) => `--table=${patternOf(one)}`)),
      ],
    })),
    relations,
    complaints: mapped.map(
      ({ shown }) =>
        `${shown} is mapped to a MySQL table, whose rows are left as they are: cluster_restore brings back the earlier ones`,
    ),
  };
}
