import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quoteIdentifier } from './session/quote.ts';

/** Numeric options that servers also get while they run: an update of Kluster restarts none of them. */
export const liveOptions: Readonly<Record<string, string>> = {
  // An online ALTER TABLE fails if others write more meanwhile; the default is 128 MiB. The file grows only as needed.
  // There is still a limit, so that a build ends that cannot catch up with the writers.
  innodb_online_alter_log_max_size: String(2 ** 36),
  // For each running build of an index. With the default of 1 MiB, merging its sorted runs takes a third of the time.
  innodb_ddl_buffer_size: String(2 ** 24),
};

/** Does what a restart would do, so the values of `set_variable` stay. */
export async function applyLiveOptions(session: Connection): Promise<void> {
  for (const [name, value] of Object.entries(liveOptions)) {
    const [persisted] = await session.execute<RowDataPacket[]>(
      'SELECT 1 FROM performance_schema.persisted_variables WHERE VARIABLE_NAME = ?',
      [name],
    );
    if (persisted.length === 0)
      await session.execute(`SET GLOBAL ${quoteIdentifier(name)} = CAST(? AS UNSIGNED)`, [value]);
  }
}
