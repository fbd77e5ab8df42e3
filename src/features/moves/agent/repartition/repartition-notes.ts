import Type, { type Static } from 'typebox';
import { CopyNotes } from '../../../../base/changes/copy-notes.ts';
import type { CopiedTable } from '../../../../base/changes/postgres/copied-table.ts';
import type { SourceShards } from '../../../../base/changes/postgres/source-shards.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { TablePart } from '../../../../base/engines/postgres/table-shape.ts';

/** The notes of earlier versions lack the optional fields. */
const NotedPart = Type.Object({
  ...CopyNotes.properties.parts.items.properties,
  /** The shard whose binary log has the changes of the copied rows. */
  shard: Type.Optional(Type.Integer()),
  /** The copy skips rows that a unique key refuses, so only the comparison shows that a part is complete. */
  isCompared: Type.Optional(Type.Boolean()),
});
export type NotedPart = Static<typeof NotedPart>;

export const RepartitionNotes = Type.Object({ ...CopyNotes.properties, parts: Type.Array(NotedPart) });
export type RepartitionNotes = Static<typeof RepartitionNotes>;

export const noNotes: RepartitionNotes = { begun: {}, applied: {}, definitions: '', parts: [], rows: 0 };

export const nameOf = ({ database, table }: Pick<TablePart, 'database' | 'table'>): string =>
  `${database}.${table}`;

/** A mirrored table is read from the first shard. */
export const shardOf = ({ shard }: TablePart, { applied }: RepartitionNotes): number =>
  shard === 'all' ? Math.min(...Object.keys(applied).map(Number)) : shard;

export const changedMeanwhile = (what: string): KlusterError =>
  new KlusterError('copied_table_changed', `${what} while the job was running`);

/** Notes with a position for exactly the present shards. A new shard can get a new part, and a deleted one has no log. */
export async function withShards(
  notes: RepartitionNotes,
  shards: SourceShards,
  signal: AbortSignal,
): Promise<RepartitionNotes> {
  const ids = await shards.ids();
  const added = await shards.beginning(
    ids.filter((id) => notes.applied[id] === undefined),
    signal,
  );
  const present = (kind: 'begun' | 'applied'): RepartitionNotes['applied'] =>
    Object.fromEntries(ids.map((id) => [id, added[kind][id] ?? notes[kind][id] ?? '']));
  return { ...notes, begun: present('begun'), applied: present('applied') };
}

/**
 * Notes with all present parts of the tables. Known parts keep their numbers.
 * @throws KlusterError copied_table_changed
 */
export function withParts(notes: RepartitionNotes, tables: readonly CopiedTable[]): RepartitionNotes {
  const present = new Map(
    tables.flatMap(({ from }) => from.parts.map((part) => [nameOf(part), shardOf(part, notes)])),
  );
  const known = notes.parts.map((part): NotedPart => {
    const shard = present.get(part.name);
    if (shard === undefined) throw changedMeanwhile(`${part.name} was dropped or detached`);
    // Its changes on the new shard may be before the position already.
    if (shard !== (part.shard ?? shard))
      throw changedMeanwhile(`${part.name} was moved to shard ${String(shard)}`);
    return { ...part, shard };
  });
  const definitions = JSON.stringify(
    tables.map(({ from }) => ({
      key: from.key,
      columns: from.columns.map(({ name, type }) => [name, type]),
    })),
  );
  if (notes.definitions !== '' && notes.definitions !== definitions)
    throw changedMeanwhile('columns or keys of the tables have changed');
  for (const { name } of known) present.delete(name);
  const added = [...present].map(([name, shard]) => ({ name, shard, copied: null, isCompared: false }));
  return { ...notes, definitions, parts: [...known, ...added] };
}
