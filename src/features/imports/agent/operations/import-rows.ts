import Type from 'typebox';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { ImportRequest } from '../../core/import-request.ts';
import { ImportPlan } from '../../core/plan.ts';
import { RowsOptions } from '../../core/rows-progress.ts';
import { requireSameDefinitions } from '../../engines/postgres/definitions/fingerprint.ts';
import { importRows } from '../rows/import-rows.ts';
import type { Facts } from '../rows/rows-run.ts';
import { openRequest } from './open-request.ts';

/** Brings the rows of a PostgreSQL database into the cluster, and keeps them up to date until it is deleted. */
export const importRowsOperation = defineOperation({
  name: 'import-rows',
  request: Type.Object({ ...ImportRequest.properties, plan: ImportPlan, ...RowsOptions.properties }),
  // A later turn must not wait for an earlier one, which it shuts out.
  subject: () => null,
  async run({ secret, signal, report }, request) {
    const { name, turn, plan, bytesPerSecond, comparison } = request;
    let now: Facts = {
      stage: 'preparing',
      tables: plan.tables.length,
      copiedTables: 0,
      rows: 0,
      bytes: 0,
      lagMs: null,
      transactions: 0,
      comparison: null,
      definitions: (plan.revision?.number ?? 0) === 0 ? 'current' : 'applying',
      error: null,
    };
    const reportFacts = (changed: Partial<Facts>): void => {
      now = { ...now, ...changed };
      const { bytes, ...facts } = now;
      report({ doing: now.error === null ? now.stage : 'waiting', done: bytes, total: 0, facts });
    };
    reportFacts({});
    await importRows({
      ...openRequest(secret, request),
      name,
      turn,
      plan,
      bytesPerSecond,
      comparison,
      signal,
      report: reportFacts,
      requireSameDefinitions: (source) => requireSameDefinitions(source, plan.fingerprint),
    });
    return null;
  },
});
