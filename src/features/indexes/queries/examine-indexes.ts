import { isDeadlineError, withDeadline } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import {
  checkIndexes,
  differenceText,
  inEachDatabase,
  isGated,
  placeText,
  readIndexedTables,
  type FlawedIndex,
  type IndexedTable,
} from '../../../base/engines/postgres/indexes.ts';
import {
  readReferencingTables,
  readViolatedKeys,
  type ReferencingTable,
} from '../../../base/engines/postgres/orphans.ts';
import { readGroupedPartitions } from '../../../base/engines/postgres/partition-groups.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { groupsApart } from './groups-apart.ts';
import { clusterScope } from '../../../control/catalog/trust/credentials.ts';
import { NodeAccess } from '../../../control/catalog/node-access.ts';
import type { Facts } from '../../../control/queries/doctor/facts.ts';
import { defineFindings, type Finding } from '../../../control/queries/doctor/findings.ts';
import { mapParallel } from '../../../control/queries/doctor/map-parallel.ts';
import { UnderWay } from '../../../control/queries/doctor/under-way.ts';

const finding = defineFindings({
  index_unusable:
    'Queries read the table instead. Drop the index, or replace it by a kind that docs/sql/indexes.md lists.',
  index_earlier:
    'Answers are right. The manager rebuilds the index when all compute nodes have the new extension; so does rebuild_indexes.',
  index_outdated:
    'This compute node reads the table instead. Give all compute nodes the same version of ICU; the manager then rebuilds the index.',
  index_differs:
    'A program has written to the shard directly. Queries can miss rows with a wrong entry. Run kluster doctor --repair.',
  indexes_not_compared:
    'If programs write to shards directly, compare these tables with kluster check-indexes.',
  orphans:
    'SELECT * FROM kluster.orphans(table) lists the missing values. Insert the referenced rows, or delete or change the others.',
  orphans_not_searched: 'SELECT * FROM kluster.orphans(table) reads a table of any size, and locks no rows.',
});

export interface IndexReport {
  readonly findings: Finding[];
  /** No differences, but an operator should know them. */
  readonly notices: Finding[];
}

/** The doctor reads tables of a cluster, smallest first, until they have so many rows together. */
const mostRows = 500_000;
/** In ms; for the rest of a cluster, when there is no time left to read its tables. */
const spareMs = 3000;
const namesShown = 5;

/**
 * The indexes, the foreign keys and the groups of partitions of clusters that work, and that no job changes.
 * @param readMs how long tables may be read
 */
export async function examineIndexes(
  { catalog }: Pick<Services, 'catalog'>,
  facts: Facts,
  { readMs, signal }: { readonly readMs: number; readonly signal: AbortSignal },
): Promise<IndexReport> {
  const underWay = new UnderWay(facts.catalog);
  const readUntil = performance.now() + readMs;
  const clusters = facts.catalog.clusters
    .map(({ cluster }) => cluster.id)
    .filter((id) => !underWay.cluster(id) && !facts.troubles.some(({ clusterId }) => clusterId === id));
  const reports = await mapParallel(clusters, async (id) => {
    const comps = facts.comps.filter(({ clusterId, answer }) => clusterId === id && answer !== null);
    const examination = new Examination(`cluster ${String(id)}`, readUntil);
    if (comps.length === 0) return examination;
    const account = new NodeAccess(await catalog.credentials.read(clusterScope(id), signal)).account(
      'compute_superuser',
    );
    try {
      await withDeadline(Math.max(readUntil + spareMs - performance.now(), 1), signal, async (bounded) => {
        for (const [at, { comp }] of comps.entries())
          await inEachDatabase(
            { hostaddr: comp.hostaddr, port: comp.port, ...account },
            bounded,
            (session, database) => examination.examine(session, { comp, database, isFirst: at === 0 }),
          );
      });
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof KlusterError) && !isDeadlineError(error)) throw error;
      examination.notices.push(finding('indexes_not_compared', examination.where, errorText(error)));
    }
    examination.end();
    return examination;
  });
  return {
    findings: reports.flatMap(({ findings }) => findings),
    notices: reports.flatMap(({ notices }) => notices),
  };
}

function leftOut(tables: readonly string[]): string {
  const more = tables.length > namesShown ? ` and ${String(tables.length - namesShown)} more` : '';
  return `these tables were locked, or the time did not suffice for them: ${tables.slice(0, namesShown).join(', ')}${more}`;
}

/** @returns false if a table is locked, or the time is over */
async function readWithin(session: SqlSession, ms: number, read: () => Promise<void>): Promise<boolean> {
  await session.rows("SELECT set_config('statement_timeout', $1, false)", [String(ms)]);
  try {
    await read();
    return true;
  } catch (error) {
    if (error instanceof EngineSqlError && ['57014', '55P03'].includes(error.sqlState ?? '')) return false;
    throw error;
  } finally {
    await session.query('SET statement_timeout = 0');
  }
}

/** That of one cluster. */
class Examination implements IndexReport {
  readonly findings: Finding[] = [];
  readonly notices: Finding[] = [];
  readonly where: string;
  readonly #readUntil: number;
  readonly #unread: string[] = [];
  readonly #unsearched: string[] = [];
  #referencingRows = 0;
  #rows = 0;

  constructor(where: string, readUntil: number) {
    this.where = where;
    this.#readUntil = readUntil;
  }

  /** Compute nodes differ only in which indexes are outdated. */
  async examine(
    session: SqlSession,
    {
      comp,
      database,
      isFirst,
    }: { readonly comp: ComputeNode; readonly database: string; readonly isFirst: boolean },
  ): Promise<void> {
    await session.query("SET lock_timeout = '200ms'");
    const tables = (await readIndexedTables(session, database)) ?? [];
    for (const table of tables)
      for (const index of table.flawed)
        if (isFirst || index.state === 'outdated') this.#report(table, index, comp);
    if (!isFirst) return;
    const unstamped = tables.filter(({ lacksStamps }) => lacksStamps).length;
    const why = `tables that have no index for row locks yet: ${String(unstamped)}`;
    if (unstamped > 0) this.notices.push(finding('index_earlier', `${this.where} database ${database}`, why));
    const partitions = await readGroupedPartitions(session);
    this.notices.push(...groupsApart(partitions, `${this.where} database ${database}`));
    for (const table of tables) if (table.hasColumns) await this.#compare(session, table);
    if (await isGated(session)) return;
    for (const table of await readReferencingTables(session, database))
      await this.#searchOrphans(session, table);
  }

  end(): void {
    if (this.#unread.length > 0)
      this.notices.push(finding('indexes_not_compared', this.where, leftOut(this.#unread)));
    if (this.#unsearched.length > 0)
      this.notices.push(finding('orphans_not_searched', this.where, leftOut(this.#unsearched)));
  }

  async #searchOrphans(session: SqlSession, table: ReferencingTable): Promise<void> {
    this.#referencingRows += table.rows;
    const leftMs = Math.ceil(this.#readUntil - performance.now());
    const search = async (): Promise<void> => {
      for (const key of await readViolatedKeys(session, table)) {
        const where = `${this.where} foreign key ${key} of ${placeText(table)}`;
        this.findings.push(finding('orphans', where, 'rows refer to rows that do not exist'));
      }
    };
    if (this.#referencingRows > mostRows || leftMs <= 0 || !(await readWithin(session, leftMs, search)))
      this.#unsearched.push(placeText(table));
  }

  #report(
    table: IndexedTable,
    { name, state, reason, isOfConstraint }: FlawedIndex,
    comp: ComputeNode,
  ): void {
    const where = this.#placeOf(table, name);
    if (state === 'earlier') this.notices.push(finding('index_earlier', where, reason));
    else if (state === 'outdated')
      this.findings.push(finding('index_outdated', where, `on ${comp.name}: ${reason}`));
    else (isOfConstraint ? this.notices : this.findings).push(finding('index_unusable', where, reason));
  }

  async #compare(session: SqlSession, table: IndexedTable): Promise<void> {
    this.#rows += table.rows;
    const leftMs = Math.ceil(this.#readUntil - performance.now());
    const isRead = this.#rows <= mostRows && leftMs > 0 && (await this.#check(session, table, leftMs));
    if (isRead) return;
    this.#unread.push(placeText(table));
    await this.#check(session, table, null);
  }

  /**
   * @param readMs null: only rows that are not computed
   * @returns false if the table is locked, or the time is over
   */
  async #check(session: SqlSession, table: IndexedTable, readMs: number | null): Promise<boolean> {
    return readWithin(session, readMs ?? 1000, async () => {
      for (const difference of await checkIndexes(session, table, {
        repairs: false,
        onlyMissing: readMs === null,
      })) {
        const why = `it has ${differenceText(difference)}`;
        this.findings.push(finding('index_differs', this.#placeOf(table, difference.index), why));
      }
    });
  }

  #placeOf(table: IndexedTable, index: string): string {
    return `${this.where} index ${index} of ${placeText(table)}`;
  }
}
