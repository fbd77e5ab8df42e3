import Type from 'typebox';
import { isDailyWindow } from '../../core/daily-window.ts';
import {
  parseTables,
  tableScopes,
  tablesRule,
  tablesText,
  type TableScope,
} from '../../../../base/core/parameters/table-name.ts';
import { throwIfAny, type Violation } from '../../../../base/core/errors/kluster-error.ts';
import { choice, identifier, text } from '../../../../base/core/parameters/fields.ts';
import { shownValue } from '../../../../base/core/parameters/parse.ts';

const code = 70_516;
const codes = { missing: code, invalid: code };

const names = text({
  description:
    'A table `db.schema.table` or `db_$$_schema.table`, a schema `db_$$_schema`, or a database `db`: see backup_type.',
  maxLength: 400,
  codes,
  example: 'postgres_$$_public.t1',
});
const window = text({
  description:
    'Time of a daily backup in UTC, HH:MM:SS-HH:MM:SS. Without it, a daily backup of these tables ends; if there is none, they are backed up once.',
  form: 'window',
  maxLength: 17,
  codes,
  example: '01:00:00-02:00:00',
});

export const logicalBackupParas = Type.Object({
  cluster_id: identifier({ description: 'The cluster.', codes }),
  backup_type: Type.Optional(
    choice(tableScopes, {
      description: 'Whether db_table names a table, a schema or a database. Default: table.',
      codes,
      example: 'table',
    }),
  ),
  backup: Type.Optional(
    Type.Array(Type.Object({ db_table: names, backup_time: Type.Optional(window) }), {
      description:
        'The tables, as objects with db_table and backup_time. For one table, give db_table and backup_time instead.',
      minItems: 1,
      maxItems: 1000,
      'x-kluster': { codes, secret: false },
    }),
  ),
  db_table: Type.Optional(names),
  backup_time: Type.Optional(window),
});
export type LogicalBackupParas = Type.Static<typeof logicalBackupParas>;

export interface BackupEntry {
  readonly tables: string;
  readonly scope: TableScope;
  /** Empty: no daily backup. */
  readonly window: string;
}

/** @throws KlusterError invalid_parameters with all errors */
export function backupEntries(paras: LogicalBackupParas): readonly BackupEntry[] {
  const { backup, db_table: table, backup_time: time, backup_type: scope = 'table' } = paras;
  const violations: Violation[] = [];
  const report = (field: string, value: string | undefined, rule: string): void => {
    violations.push({
      field: `paras.${field}`,
      value: value === undefined ? undefined : shownValue(value),
      rule,
      code,
    });
  };
  const flat =
    table === undefined ? [] : [{ db_table: table, ...(time !== undefined && { backup_time: time }) }];
  const given = backup ?? flat;
  if (given.length === 0) report('backup', undefined, 'is required, or db_table');
  const entries = given.map(({ db_table: tables, backup_time: daily = '' }, index) => {
    const place = backup === undefined ? '' : `backup[${String(index)}].`;
    const named = parseTables(tables, scope);
    if (named === undefined) report(`${place}db_table`, tables, tablesRule(scope));
    if (daily !== '' && !isDailyWindow(daily))
      report(`${place}backup_time`, daily, 'must be a window such as 01:00:00-02:00:00');
    if (given.findIndex((one) => one.db_table === tables) < index)
      report(`${place}db_table`, tables, 'must not be given twice');
    return { tables: named === undefined ? tables : tablesText(named), scope, window: daily };
  });
  throwIfAny(violations);
  return entries;
}
