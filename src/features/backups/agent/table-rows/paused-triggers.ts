import { withTextSession } from '../../../../base/engines/postgres/text-session.ts';
import { textOf, type SqlAddress } from '../../../../base/engines/sql.ts';

/** The bit 4 of `tgtype` stands for INSERT. Internal triggers check keys, so they stay. */
const selectTriggers = `
  SELECT format('ALTER TABLE ONLY %s DISABLE TRIGGER %I', tgrelid::regclass, tgname) AS pause,
         format('ALTER TABLE ONLY %s ENABLE %s TRIGGER %I', tgrelid::regclass,
                CASE tgenabled WHEN 'A' THEN 'ALWAYS' WHEN 'R' THEN 'REPLICA' END, tgname) AS resume
    FROM pg_trigger JOIN pg_class ON pg_class.oid = tgrelid
   WHERE tgrelid IN (SELECT id::oid FROM json_array_elements_text($1::json) AS id) AND relkind <> 'p'
     AND NOT tgisinternal AND tgtype & 4 <> 0 AND tgenabled <> 'D'
   ORDER BY pg_trigger.oid`;

/**
 * Keeps triggers from changing, skipping or logging the rows of a load. The dump creates its own after the rows, but a partition gets
 * those of an existing table at once. They stay disabled after a failure, because the tables are dropped then.
 */
export async function withoutTriggers(
  superuser: SqlAddress,
  oids: readonly string[],
  signal: AbortSignal,
  load: () => Promise<void>,
): Promise<void> {
  const triggers = await withTextSession(superuser, signal, (session) =>
    session.rows(selectTriggers, [JSON.stringify(oids)]),
  );
  const switchAll = (column: 'pause' | 'resume'): Promise<void> =>
    withTextSession(superuser, signal, async (session) => {
      for (const trigger of triggers) await session.query(textOf(trigger, column));
    });
  await switchAll('pause');
  await load();
  await switchAll('resume');
}
