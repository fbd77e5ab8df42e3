import Type, { type Static } from 'typebox';
import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { identifier, text } from '../../../../base/core/parameters/fields.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { serial } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { findTableChange, type TableChange } from '../../catalog/table-changes.ts';
import { ChangePrepared } from './running-statement.ts';
import { changeSteps } from './steps.ts';

const code = 70_517;
const codes = { missing: code, invalid: code };

const paras = Type.Object({
  cluster_id: identifier({ description: 'The cluster in which the statement runs.', codes }),
  statement: text({
    description: 'The number that the compute node has given to the statement.',
    maxLength: 20,
    codes,
    example: '4807216953',
  }),
});

/** It takes no lock of the cluster, because backups and repairs must not wait for hours. The statement has locked its table. */
export const changeTable = defineMission<Services>()({
  jobType: 'change_table',
  aliases: [],
  touches: 'named clusters',
  priority: 'urgent',
  summary: 'Follow a long ALTER TABLE or CREATE INDEX; the manager starts this job by itself',
  paras,
  prepared: ChangePrepared,
  example: { cluster_id: '1', statement: '4807216953' },
  doneText: 'change table successfully',

  async admit(services, given) {
    const { token, state } = await requireStatement(services, given);
    if (state !== 'running') throw refusal(given);
    return { admitted: true, locks: [`table_change:${token}`] };
  },

  async prepare({ services }, given) {
    const { token, cluster, comp, database, table, user, mailbox } = await requireStatement(services, given);
    return { token, cluster, comp, database, table, user, mailbox };
  },

  plan: (_, prepared) =>
    serial(
      'change_table',
      `change table ${prepared.table} of database ${prepared.database}`,
      changeSteps(prepared),
    ),

  attachment: () => ({}),
});

const refusal = ({ statement }: Static<typeof paras>): Error =>
  violationsError([
    {
      field: 'paras.statement',
      value: statement,
      rule: 'must be a running DDL statement of this cluster',
      code,
    },
  ]);

/** @throws KlusterError invalid_parameters */
async function requireStatement({ catalog }: Services, given: Static<typeof paras>): Promise<TableChange> {
  if (!/^\d+$/.test(given.statement)) throw refusal(given);
  const found = await catalog.database.read((sql) => findTableChange(sql, given.statement));
  if (found?.cluster !== clusterId(given.cluster_id)) throw refusal(given);
  return found;
}
