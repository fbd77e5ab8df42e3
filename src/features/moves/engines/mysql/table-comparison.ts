import { firstDifferences } from '../../../../base/changes/pipeline/compare.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { hidden } from '../../../../base/core/user-values.ts';
import { atTable } from '../../../../base/engines/mysql/at-table.ts';
import {
  averageBytes,
  nextKey,
  readColumns,
  within,
  type Key,
  type KeyRange,
  type TableColumns,
} from '../../../../base/engines/mysql/key-ranges.ts';
import { digestOf } from '../../../../base/engines/mysql/table-digest.ts';
import type { TableName } from '../../../../base/engines/mysql/user-tables.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { keyRanges } from './copy-in-ranges.ts';

interface ComparedTable extends TableName {
  readonly copy: TableName;
  readonly bytes: number;
  /** Its name in messages. */
  readonly text: string;
}

/** Both sessions read the same moment. */
interface Moment {
  readonly old: SqlSession;
  readonly fresh: SqlSession;
}

/** Of one checksum. A range this small is still in the buffer pool after its end was searched. */
const usualRangeBytes = 64 * 1024 * 1024;
const smallestRowBytes = 32;

/**
 * Compares tables with their copies, range by range. Each range can be read at another moment: the copies get all changes, so an
 * equal range stays equal.
 */
export class TableComparison {
  readonly #tables: readonly ComparedTable[];
  readonly #rangeBytes: number;
  #table = 0;
  #after: Key | null = null;
  #ranges = 0;

  constructor(tables: readonly ComparedTable[], rangeBytes = usualRangeBytes) {
    this.#tables = tables;
    this.#rangeBytes = rangeBytes;
  }

  get isDone(): boolean {
    return this.#table === this.#tables.length;
  }

  /** How many were equal so far. */
  get ranges(): number {
    return this.#ranges;
  }

  /** @throws KlusterError moved_rows_differ */
  async compareNext(moment: Moment): Promise<void> {
    const table = this.#tables[this.#table];
    if (table === undefined) return;
    this.#after = await atTable(table, () => this.#compare(moment, table, table.bytes <= this.#rangeBytes));
    this.#ranges += 1;
    if (this.#after === null) this.#table += 1;
  }

  /** @returns the end of the range */
  async #compare(moment: Moment, table: ComparedTable, isWhole: boolean): Promise<Key | null> {
    const { old } = moment;
    const after = isWhole ? null : this.#after;
    const columns = await readColumns(old, table);
    const count = isWhole ? null : await this.#rowsOfRange(old, table);
    const upTo = count === null ? null : await nextKey(old, table, { columns, after, count });
    const digests = (range: KeyRange) =>
      Promise.all([
        digestOf(old, table, within(columns, range)),
        digestOf(moment.fresh, table.copy, within(columns, range)),
      ]);
    const [there, here] = await digests({ after, upTo });
    // If keys are not compared as they are sorted, ranges could leave rows out.
    if (upTo !== null && Number.parseInt(there, 10) !== count) return this.#compare(moment, table, true);
    if (there === here) return upTo;
    const ranges = keyRanges(old, { from: table, columns, end: null });
    const [range] = await firstDifferences({
      source: { next: (key: Key | null, rows) => ranges.next(key ?? after, rows) },
      differing: async (rows) => (new Set(await digests(rows)).size === 1 ? [] : [rows]),
    });
    const part = after === null && upTo === null ? '' : 'a part of ';
    throw new KlusterError(
      'moved_rows_differ',
      `${part}${table.text} has ${there} at the old shard, and its copy ${here}; ${hidden}`,
      { userValues: [differenceText(columns, range)] },
    );
  }

  async #rowsOfRange(session: SqlSession, table: TableName): Promise<number> {
    return Math.ceil(this.#rangeBytes / Math.max(smallestRowBytes, await averageBytes(session, table)));
  }
}

function differenceText({ key }: TableColumns, range: KeyRange | undefined): string {
  if (range === undefined) return 'all ranges were equal when they were read again';
  const shown = (end: Key | null): string => (end === null ? 'an end' : `(${end.join(', ')})`);
  const names = key.map(({ name }) => name).join(', ');
  return `the first difference is between ${names} = ${shown(range.after)} and ${shown(range.upTo)}`;
}
