import { unfinishedRequests } from '../../catalog/jobs.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import type { JobId } from '../../core/ids.ts';
import type { MachineType } from '../../core/model.ts';

/** Accepted delete_machine jobs by address, for one machine type. These machines get no new nodes. */
export async function machinesToDelete(
  sql: Sql,
  machineType: MachineType,
): Promise<ReadonlyMap<string, JobId>> {
  const jobs = await unfinishedRequests(sql, 'delete_machine');
  return new Map(
    jobs.flatMap(({ id, paras }) => {
      const { hostaddr, machine_type: type } = paras;
      return typeof hostaddr === 'string' && type === machineType ? [[hostaddr, id] as const] : [];
    }),
  );
}
