import Type from 'typebox';
import { KlusterError, violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, jobId } from '../../../../base/core/ids.ts';
import { identifier } from '../../../../base/core/parameters/fields.ts';
import { readTableShape } from '../../../../base/engines/postgres/table-shape.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { tableName, type TableName } from './prepared.ts';
import { onSide } from '../../../../control/missions/clusters/database-session.ts';
import { openParts } from './source-steps.ts';
import { quoted } from './table-rules.ts';

const code = 70_517;
const codes = { missing: code, invalid: code };
const dropMs = 300_000;

const prepared = Type.Object({
  job: Type.Integer(),
  cluster: Type.Integer(),
  database: Type.String(),
  tables: Type.Array(tableName),
});
type Prepared = Type.Static<typeof prepared>;

const paras = Type.Object({
  cluster_id: identifier({ description: 'The cluster that has the old tables.', codes }),
  table_partition_id: identifier({
    description: 'Id of the repartition_tables job that has copied the rows.',
    codes,
    example: '35',
  }),
});

export const deleteSourceTables = defineMission<Services>()({
  jobType: 'del_table_partition_source_table',
  aliases: [],
  touches: 'named clusters',
  summary: 'Drop the old tables of a repartition_tables job',
  paras,
  prepared,
  example: { cluster_id: '1', table_partition_id: '35' },
  doneText: 'delete source table successfully',

  async admit(services, given) {
    await decide(services, given);
    return { admitted: true, locks: [`former_tables:${String(given.table_partition_id)}`] };
  },

  prepare: ({ services }, given) => decide(services, given),

  plan: (_, former) =>
    serial('del_table_partition_source_table', 'drop the old tables', [pointOfNoReturn, dropTables(former)]),

  attachment: () => ({}),
});

/** @throws KlusterError invalid_parameters */
async function decide({ catalog }: Services, given: Type.Static<typeof paras>): Promise<Prepared> {
  const { cluster_id: cluster, table_partition_id: job } = given;
  const found = await catalog.database.read((sql) => catalog.formerTables.find(sql, jobId(job)));
  if (found?.clusterId === clusterId(cluster))
    return { job, cluster, database: found.info.database, tables: found.info.tables };
  throw violationsError([
    {
      field: 'paras.table_partition_id',
      value: String(job),
      rule: 'must be a finished repartition_tables job of this cluster whose old tables are closed and not yet dropped',
      code,
    },
  ]);
}

function dropTables(former: Prepared): Step<Services> {
  return {
    kind: 'step',
    key: 'drop',
    title: `drop ${former.tables.map(({ schema, name }) => `${schema}.${name}`).join(', ')}`,
    deadlineMs: 600_000,
    // Few attempts: objects that depend on a table, or that were created in its place, block the drop until
    // somebody removes them.
    retry: { attempts: 3, firstDelayMs: 1000, maximumDelayMs: 10_000 },
    async run(context) {
      const { services, signal } = context;
      const { catalog } = services;
      const record = (status: 'done' | 'failed', memo: string): Promise<void> =>
        catalog.database.write(
          (sql) => catalog.formerTables.setStatus(sql, jobId(former.job), status, memo),
          signal,
        );
      try {
        await drop(context, former);
      } catch (error) {
        signal.throwIfAborted();
        await record('failed', error instanceof Error ? error.message : String(error));
        throw error;
      }
      await record('done', 'dropped');
      return null;
    },
  };
}

async function drop(context: Context, { job, cluster, ...former }: Prepared): Promise<void> {
  const { signal } = context;
  const side = { cluster, database: former.database };
  const [open] = await openParts(context, job, side, former.tables);
  if (open !== undefined)
    throw new KlusterError(
      'copied_table_changed',
      `${open} is open for writes, so it may have rows that the new table lacks. Check and drop it yourself`,
    );
  await onSide(context.services, side, signal, async (session) => {
    const there: TableName[] = [];
    for (const table of former.tables) if ((await readTableShape(session, table)) !== null) there.push(table);
    if (there.length === 0) return;
    await session.query(`DROP TABLE ${there.map(quoted).join(', ')}`, { timeoutMs: dropMs });
  });
}
