import { inEachDatabase } from '../../../../base/engines/postgres/indexes.ts';
import { textOf, type SqlAddress } from '../../../../base/engines/sql.ts';
import type { SequenceDefinition } from '../../core/sequence-gap.ts';

const selectSequences = `
  SELECT id, seqstart::text, seqincrement::text, seqmin::text, seqmax::text
    FROM kluster.sequences JOIN pg_catalog.pg_sequence ON seqrelid = relid`;

/** The sequences in all databases of a compute node. */
export async function readSequenceDefinitions(
  address: SqlAddress,
  signal: AbortSignal,
): Promise<SequenceDefinition[]> {
  const rows = await inEachDatabase(address, signal, (session) => session.rows(selectSequences));
  return rows.flat().map((row) => ({
    id: textOf(row, 'id'),
    start: BigInt(textOf(row, 'seqstart')),
    increment: BigInt(textOf(row, 'seqincrement')),
    minimum: BigInt(textOf(row, 'seqmin')),
    maximum: BigInt(textOf(row, 'seqmax')),
  }));
}
