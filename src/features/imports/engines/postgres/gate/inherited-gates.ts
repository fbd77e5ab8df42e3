import { inEachDatabase } from '../../../../../base/engines/postgres/indexes.ts';
import type { SqlAddress } from '../../../../../base/engines/sql.ts';

/** In ms; DDL waits for a silent compute node, and for the undoing of DDL that was running. */
const timeoutMs = 90_000;

/**
 * Removes the gates that refuse only DDL, as those of imports do after their cut-over.
 * @returns the databases that an import keeps closed for writes
 */
export async function removeDefinitionGates(compute: SqlAddress, signal: AbortSignal): Promise<string[]> {
  const closed = await inEachDatabase(compute, signal, async (session, database) => {
    const [known] = await session.rows("SELECT to_regclass('kluster.write_gate') IS NOT NULL AS has_gate");
    if (known?.['has_gate'] !== true) return [];
    const [gate] = await session.rows("SELECT refuses FROM kluster.write_gate WHERE pass LIKE 'import %'");
    if (gate?.['refuses'] !== 'ddl') return gate === undefined ? [] : [database];
    await session.query(
      'BEGIN; SELECT kluster.prepare_write_gate(); SELECT kluster.set_write_gate(NULL); COMMIT',
      { timeoutMs },
    );
    return [];
  });
  return closed.flat();
}
