import type { Catalog } from '../catalog/catalog.ts';
import type { Sql } from '../catalog/database/sql.ts';
import type { Step, StepContext } from '../jobs/plan.ts';
import type { Services } from '../jobs/services.ts';

type Change = (catalog: Catalog, sql: Sql, context: StepContext<Services>) => Promise<unknown>;

interface CatalogChange extends Pick<Step<Services>, 'key' | 'title' | 'deadlineMs'> {
  readonly write: Change;
  readonly undo?: Change;
}

/** A step that is one transaction on the catalog. So is its undo. */
export function catalogStep({ write, undo, ...named }: CatalogChange): Step<Services> {
  return {
    kind: 'step',
    ...named,
    run: (context) => inTransaction(context, write).then(() => null),
    ...(undo !== undefined && { undo: (context) => inTransaction(context, undo) }),
  };
}

async function inTransaction(context: StepContext<Services>, change: Change): Promise<void> {
  const { catalog } = context.services;
  await catalog.database.write((sql) => change(catalog, sql, context), context.signal);
}
