import Type from 'typebox';
import { Value } from 'typebox/value';
import { absenceReasons } from '../../../base/core/model.ts';
import { oneOf } from '../../../control/catalog/database/columns.ts';
import { firstRow, numberOf, textOf, type Sql } from '../../../control/catalog/database/sql.ts';

export const absenceRecord = Type.Object({
  reason: Type.Enum(absenceReasons),
  quietUntil: Type.Integer(),
  /** The instances that the return of the machine starts. Those that an operator had stopped before stay stopped. */
  stopped: Type.Array(Type.String()),
});

export type AbsenceRecord = Type.Static<typeof absenceRecord>;

/** Null for a machine in service. */
export async function readAbsence(sql: Sql, hostaddr: string): Promise<AbsenceRecord | null> {
  const found = await firstRow(
    sql,
    'SELECT * FROM kluster_machine_absences WHERE hostaddr = ?',
    [hostaddr],
    (row): AbsenceRecord => ({
      reason: oneOf(row, 'reason', absenceReasons),
      quietUntil: numberOf(row, 'quiet_until'),
      stopped: Value.Parse(absenceRecord.properties.stopped, JSON.parse(textOf(row, 'stopped'))),
    }),
  );
  return found ?? null;
}

export async function writeAbsence(sql: Sql, hostaddr: string, absence: AbsenceRecord | null): Promise<void> {
  if (absence === null)
    await sql.execute('DELETE FROM kluster_machine_absences WHERE hostaddr = ?', [hostaddr]);
  else
    await sql.execute(
      'REPLACE INTO kluster_machine_absences (hostaddr, reason, quiet_until, stopped) VALUES (?, ?, ?, ?)',
      [hostaddr, absence.reason, absence.quietUntil, JSON.stringify(absence.stopped)],
    );
}
