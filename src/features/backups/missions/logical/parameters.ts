import Type from 'typebox';
import { tableScopes } from '../../../../base/core/parameters/table-name.ts';
import { choice, identifier, moment, text } from '../../../../base/core/parameters/fields.ts';

const codes = { missing: 70_516, invalid: 70_516 };

const names = text({
  description:
    'A table `db.schema.table` or `db_$$_schema.table`, a schema `db_$$_schema`, or a database `db`: see restore_type.',
  maxLength: 400,
  codes,
  example: 'postgres_$$_public.t1',
});
const time = moment({
  description: 'The time to restore, in UTC or as ISO 8601 with an offset.',
  codes,
  example: '2026-12-17 12:00:00',
});

const newName = text({
  description: 'The new name of the table. Default: the old name.',
  maxLength: 400,
  codes,
  example: 'postgres_$$_rescued.t1',
});

const entry = Type.Object({
  db_table: names,
  new_db_table: Type.Optional(newName),
  restore_time: time,
});

export const logicalRestoreParas = Type.Object({
  src_cluster_id: identifier({
    description: 'The cluster whose backups have the tables.',
    codes,
    alsoDeleted: true,
  }),
  dst_cluster_id: identifier({
    description: 'The cluster that gets the tables. It can be the same one.',
    codes,
  }),
  restore_type: Type.Optional(
    choice(tableScopes, {
      description: 'Whether db_table names a table, a schema or a database. Default: table.',
      codes,
      example: 'table',
    }),
  ),
  restore: Type.Optional(
    Type.Array(entry, {
      description:
        'The tables, as objects with db_table and restore_time. For one table, give db_table and restore_time instead.',
      minItems: 1,
      maxItems: 100,
      'x-kluster': { codes, secret: false },
    }),
  ),
  db_table: Type.Optional(names),
  new_db_table: Type.Optional(newName),
  restore_time: Type.Optional(time),
});

export type LogicalRestoreParas = Type.Static<typeof logicalRestoreParas>;
export type RestoredEntry = Type.Static<typeof entry>;
