import Type from 'typebox';
import { text } from '../../../base/core/parameters/fields.ts';

export const tableCode = 70_504;

/** Names of tables. */
export const tableList = (description: string) =>
  Type.Optional(
    Type.Array(
      text({
        description: '`db.schema.table`, or `db.db_$$_schema.table` as get_expand_table_list writes it.',
        codes: { invalid: tableCode },
        maxLength: 400,
        minLength: 0,
        example: 'postgres.public.test1',
      }),
      { description, maxItems: 1000, 'x-kluster': { codes: { invalid: tableCode }, secret: false } },
    ),
  );

/** The names in `table_list`; consoles also send empty ones. */
export const namesOf = (list: readonly string[] = []): readonly string[] =>
  list.map((name) => name.trim()).filter((name) => name !== '');
