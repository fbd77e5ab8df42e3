import { firstUserOid, isImportName, isUserRelation, standsAlone } from './catalog-query.ts';
import { isOwn, type ObjectKind } from './object-kind.ts';

const byHand = 'Create it in the cluster when the import is finished.';

function allOf(catalog: string, problem: string, advice = byHand, condition = 'true'): ObjectKind {
  return {
    catalog,
    refusal: { problem, advice },
    query: `SELECT o.oid::int8 FROM ${catalog} o
             WHERE o.oid >= ${String(firstUserOid)} AND ${standsAlone(catalog, 'o.oid')} AND ${condition}`,
  };
}

const optional = (kind: ObjectKind): ObjectKind => ({ ...kind, isOptional: true });

const needsCode =
  'The import does not copy objects of this kind, which usually need a library on the server.';

/** Every catalog of a database that no other kind reads. So nothing stays behind without a finding. */
export const uncopiedKinds: readonly ObjectKind[] = [
  ...['pg_am', 'pg_language', 'pg_transform', 'pg_conversion', 'pg_ts_parser', 'pg_ts_template'].map(
    (catalog) => allOf(catalog, needsCode),
  ),
  allOf('pg_type', needsCode, byHand, `o.typtype IN ('b', 'p') AND ${isOwn('pg_type', 'o', 'typnamespace')}`),
  allOf('pg_opfamily', 'The import does not copy operator families.'),
  allOf('pg_opclass', 'The import does not copy operator classes.'),
  allOf('pg_foreign_data_wrapper', needsCode),
  allOf(
    'pg_foreign_server',
    'The import does not copy foreign servers and their user mappings, whose passwords it cannot read.',
  ),
  allOf(
    'pg_class',
    'The import does not copy foreign tables.',
    byHand,
    `o.relkind = 'f' AND ${isUserRelation('o')}`,
  ),
  optional(
    allOf(
      'pg_event_trigger',
      'The import does not copy event triggers, because they would also run with the rights of Kluster.',
      'If you need it, create it in the cluster as a superuser when the import is finished.',
      `NOT ${isImportName('o.evtname')}`,
    ),
  ),
  optional(
    allOf(
      'pg_publication',
      'Changes of tables on shards cannot be published.',
      'Its subscribers get changes only as long as the way back writes them to the source.',
      `NOT ${isImportName('o.pubname')}`,
    ),
  ),
  optional(
    allOf(
      'pg_class',
      'The index is invalid, so it is not copied.',
      'If you need it, repair it on the source with REINDEX before the import.',
      `o.relkind = 'i' AND (SELECT NOT indisvalid FROM pg_index WHERE indexrelid = o.oid) AND ${isUserRelation('o')}`,
    ),
  ),
];
