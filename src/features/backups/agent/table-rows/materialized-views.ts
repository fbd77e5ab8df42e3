/** A restore fills materialized views last, as a later REFRESH would: no placeholder gives them a row, and all policies apply. */
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { changeStatements, isSetting } from '../../core/dump-statements.ts';

const isRefresh = (statement: string): boolean => statement.startsWith('REFRESH MATERIALIZED VIEW ');

export const withoutRefreshes = (dump: string): string =>
  changeStatements(dump, (statement) => (isRefresh(statement) ? '' : statement));

export const onlyRefreshes = (dump: string): string =>
  changeStatements(dump, (statement) => {
    if (isRefresh(statement)) return `SET check_function_bodies = on;\nSET row_security = on;\n${statement}`;
    return isSetting(statement) ? statement : '';
  });

/** In the whole database. Without any, a restore needs one dump less. */
export const hasMaterializedViews = async (session: SqlSession): Promise<boolean> =>
  (await session.rows("SELECT 1 AS found FROM pg_class WHERE relkind = 'm' LIMIT 1")).length > 0;
