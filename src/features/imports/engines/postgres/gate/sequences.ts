import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import {
  textOf,
  textOrNull,
  type SqlParameter,
  type SqlRow,
  type SqlSession,
} from '../../../../../base/engines/sql.ts';

// A position is last_value with is_called, as setval() takes them. So the direction, the bounds and cycles do not matter.

interface Sequence {
  readonly schema: string;
  readonly name: string;
}

/** The time to plan a UNION grows faster than the number of its parts. */
const perQuery = 100;

const nameOf = ({ schema, name }: Sequence): string => `${quoteIdentifier(schema)}.${quoteIdentifier(name)}`;

const asArrays = (sequences: readonly Sequence[], positions: readonly SqlRow[]): readonly SqlParameter[] => [
  textArray(sequences.map(nameOf)),
  textArray(positions.map((row) => textOf(row, 'last_value'))),
  textArray(positions.map((row) => textOf(row, 'is_called'))),
];

/** The database of the cluster must refuse writes, or its session must hold the writers. */
export async function copySequencesToCluster(
  source: SqlSession,
  cluster: SqlSession,
  sequences: readonly Sequence[],
): Promise<void> {
  if (sequences.length === 0) return;
  const positions: SqlRow[] = [];
  for (let first = 0; first < sequences.length; first += perQuery) {
    // pg_sequences has no value for a sequence that was not called, although RESTART may have moved it.
    const parts = sequences
      .slice(first, first + perQuery)
      .map(
        (sequence, index) =>
          `SELECT ${String(index)} AS place, last_value, is_called FROM ${nameOf(sequence)}`,
      );
    positions.push(...(await source.query(`${parts.join(' UNION ALL ')} ORDER BY place`)));
  }
  await cluster.rows('SELECT kluster.continue_sequences($1, $2, $3)', asArrays(sequences, positions));
}

/**
 * Keeps the cluster's sequences ahead of its rows while it follows, so that a restore to any moment repeats no value.
 * It is cheap enough for each round: one query on the source, and the cluster gets only the sequences that have moved.
 */
export class FollowedSequences {
  readonly #source: SqlSession;
  readonly #names: readonly string[];
  readonly #stored = new Map<string, string>();

  constructor(source: SqlSession, sequences: readonly Sequence[]) {
    this.#source = source;
    this.#names = sequences.map(nameOf);
  }

  async copyTo(cluster: SqlSession): Promise<void> {
    if (this.#names.length === 0) return;
    // A sequence that is gone is left to the check of the definitions, which has the clear message.
    const rows = await this.#source.rows(
      'SELECT name, pg_sequence_last_value(to_regclass(name))::text AS value FROM unnest($1::text[]) AS name',
      [textArray(this.#names)],
    );
    const moved = rows.flatMap((row) => {
      const [name, value] = [textOf(row, 'name'), textOrNull(row, 'value')];
      return value === null || value === this.#stored.get(name) ? [] : [{ name, value }];
    });
    if (moved.length === 0) return;
    await cluster.rows('SELECT kluster.continue_sequences($1, $2, $3)', [
      textArray(moved.map(({ name }) => name)),
      textArray(moved.map(({ value }) => value)),
      textArray(moved.map(() => 'true')),
    ]);
    for (const { name, value } of moved) this.#stored.set(name, value);
  }
}

/** The source continues behind the last block that a compute node has reserved. */
export async function copySequencesToSource(
  cluster: SqlSession,
  source: SqlSession,
  sequences: readonly Sequence[],
): Promise<void> {
  if (sequences.length === 0) return;
  const positions = await cluster.rows(
    'SELECT last_value, is_called FROM kluster.sequence_positions($1) WITH ORDINALITY ORDER BY ordinality',
    [textArray(sequences.map(nameOf))],
  );
  await source.rows(
    `SELECT count(setval(id, value, is_called))
       FROM unnest($1::regclass[], $2::bigint[], $3::boolean[]) AS wanted (id, value, is_called)`,
    asArrays(sequences, positions),
  );
}
