import Type, { type Static } from 'typebox';
import { Check } from 'typebox/value';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { flag } from '../../../base/core/parameters/fields.ts';
import {
  checkIndexes,
  differenceText,
  placeText,
  type IndexCheck,
} from '../../../base/engines/postgres/indexes.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import { serial } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { failoverRetry } from '../../../control/missions/nodes/instances.ts';
import { admitIndexJob, chooseIndexedTables, ChosenTables, indexParas } from './chosen-tables.ts';
import { givingWay, indexDeadlineMs } from './give-way.ts';

const codes = { invalid: 70_517 };

const paras = Type.Object({
  ...indexParas,
  repair: Type.Optional(flag({ description: '1: correct what differs. Default: 0.', codes, example: '1' })),
  only_missing: Type.Optional(
    flag({
      description: '1: look only for rows that are not computed, which does not read the tables. Default: 0.',
      codes,
      example: '0',
    }),
  ),
});

const Differences = Type.Array(
  Type.Object({
    table: Type.String(),
    index: Type.String(),
    missing: Type.Integer(),
    wrong: Type.Integer(),
    duplicates: Type.Integer(),
  }),
);
type Differences = Static<typeof Differences>;

export const checkIndexesMission = defineMission<Services>()({
  jobType: 'check_indexes',
  aliases: [],
  touches: 'named clusters',
  priority: 'background',
  summary: 'Compare indexes with the rows of their tables, and repair them',
  paras,
  prepared: ChosenTables,
  example: { cluster_id: '1', repair: '1' },
  doneText: 'OK',
  admit: admitIndexJob,
  prepare: (context, given) => chooseIndexedTables(context, given, ({ hasColumns }) => hasColumns),

  plan({ repair: repairs = false, only_missing: onlyMissing = false }, chosen) {
    const title = `${repairs ? 'repair' : 'check'} the indexes of cluster ${String(chosen.cluster)}`;
    return serial('check_indexes', title, [
      {
        kind: 'step',
        key: 'compare',
        title: 'compare the indexes with the rows',
        deadlineMs: indexDeadlineMs,
        retry: failoverRetry,
        run: (context) => compare(context, chosen, { repairs, onlyMissing }),
      },
    ]);
  },

  attachment({ steps }) {
    const differences = steps.map(({ output }) => output).find((output) => Check(Differences, output));
    return differences === undefined ? null : { differences };
  },
});

/** @throws KlusterError index_duplicates after a repair of all else */
async function compare(
  context: Context,
  { cluster, tables }: ChosenTables,
  check: IndexCheck,
): Promise<Differences> {
  const differences: Differences = [];
  for (const table of tables) {
    context.work({ doing: `reading ${placeText(table)}`, done: 0, total: 0 });
    const found = await givingWay(context, { cluster, table }, (session) =>
      checkIndexes(session, table, check),
    );
    for (const difference of found ?? []) {
      differences.push({ table: placeText(table), ...difference });
      await context.note(
        `index ${difference.index} of ${placeText(table)} ${check.repairs ? 'had' : 'has'} ${differenceText(difference)}`,
      );
    }
  }
  const violated = differences.filter(({ duplicates }) => duplicates > 0);
  if (!check.repairs || violated.length === 0) return differences;
  const names = violated.map(({ index, table }) => `${index} of ${table}`).join(', ');
  throw new KlusterError('index_duplicates', `several rows have the same key in the unique index ${names}`);
}
