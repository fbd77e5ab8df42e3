import type { JobId } from '../../../../base/core/ids.ts';
import type { Sql } from '../../../../control/catalog/database/sql.ts';
import { unfinishedRequests } from '../../../../control/catalog/jobs.ts';

export interface ComingName {
  readonly job: JobId;
  readonly name: string;
}

/** The nick names that unfinished jobs will give to new clusters. */
export async function comingNames(sql: Sql): Promise<readonly ComingName[]> {
  const found: ComingName[] = [];
  for (const jobType of ['clone_cluster', 'restore_new_cluster', 'create_cluster'])
    for (const { id, paras } of await unfinishedRequests(sql, jobType))
      if (typeof paras['nick_name'] === 'string') found.push({ job: id, name: paras['nick_name'] });
  return found;
}

/** The catalog tells upper from lower case, but people who choose a name often do not. */
export const isSameName = (one: string, other: string): boolean => one.toLowerCase() === other.toLowerCase();
