import { expect } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { until } from '../../../src/base/core/timing.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { importRows } from '../../../src/features/imports/agent/rows/import-rows.ts';
import type { Facts } from '../../../src/features/imports/agent/rows/rows-run.ts';
import type { ImportPlan } from '../../../src/features/imports/core/plan.ts';
import { revisePlan } from '../../../src/features/imports/engines/postgres/check/revise-plan.ts';
import {
  activateTarget,
  completeTarget,
  createTargetDatabase,
  defineTarget,
  type DefineRequest,
} from '../../../src/features/imports/engines/postgres/define/define-target.ts';
import { requireSameDefinitions } from '../../../src/features/imports/engines/postgres/definitions/fingerprint.ts';
import {
  closeCluster,
  openCluster,
} from '../../../src/features/imports/engines/postgres/gate/cluster-gate.ts';
import {
  createProgress,
  removeFromTarget,
} from '../../../src/features/imports/engines/postgres/rows/position.ts';
import { removeFromSource } from '../../../src/features/imports/engines/postgres/rows/publication.ts';
import { qualified } from '../../../src/features/imports/engines/postgres/rows/source-tables.ts';
import { withSource } from '../../../src/features/imports/engines/postgres/source-connection.ts';
import type { ComputeNode } from '../compute-node.ts';
import { DefinitionImport, dumpedDefinitions, run } from './definition-ground.ts';
import type { SourceServer } from './source-server.ts';

interface Ground {
  readonly node: ComputeNode;
  readonly source: SourceServer;
  readonly leaveOut?: string[];
}

/** An import without a manager. No operation runs during DDL on the source, so the cluster gets it with a lag. */
export class RevisedImport {
  request: DefineRequest;
  readonly cluster: SqlAddress;
  readonly #source: SourceServer;
  #turn = 0;

  private constructor(request: DefineRequest, cluster: SqlAddress, source: SourceServer) {
    this.#source = source;
    this.request = request;
    this.cluster = cluster;
  }

  static async define(
    { node, source, leaveOut = [] }: Ground,
    database: string,
    ...schema: readonly string[]
  ): Promise<RevisedImport> {
    const one = new DefinitionImport(node, await source.addDatabase(database));
    for (const part of schema) await source.query(part, database);
    const request = { ...one.request(await one.check({ leaveOut })), name: `kluster_import_${database}` };
    await createTargetDatabase(request);
    await defineTarget(request);
    await withPostgres(one.address, request.signal, (session) => createProgress(session, request.name));
    await completeTarget(request);
    await withPostgres(one.address, request.signal, (session) => closeCluster(session, request.name));
    return new RevisedImport(request, one.address, source);
  }

  /** Runs an operation until it has compared all rows, or as `isOver` says. */
  async work(
    isOver = (facts: Partial<Facts>): boolean => facts.comparison?.isDone === true,
    bytesPerSecond: number | null = null,
  ): Promise<Partial<Facts>> {
    const stop = new AbortController();
    const facts: Partial<Facts> = {};
    this.#turn += 1;
    const ended = importRows({
      ...this.request,
      turn: this.#turn,
      comparison: this.#turn,
      bytesPerSecond,
      signal: stop.signal,
      report: (changed) => Object.assign(facts, changed),
      requireSameDefinitions: (session) => requireSameDefinitions(session, this.request.plan.fingerprint),
    }).catch((error: unknown) => stop.abort(error));
    try {
      await until(stop.signal, 120_000, 'the operation', () =>
        Promise.resolve(isOver(facts) || JSON.stringify(facts)),
      );
      return facts;
    } finally {
      stop.abort();
      await ended;
    }
  }

  async onSource(...statements: readonly string[]): Promise<void> {
    for (const statement of statements) await run(this.request.source, statement);
  }

  /** @returns the tables that lose their copy */
  async revise(...statements: readonly string[]): Promise<readonly string[]> {
    await this.onSource(...statements);
    const former: ImportPlan = this.request.plan;
    const plan = await revisePlan(this.request);
    if (plan instanceof KlusterError) throw plan;
    this.request = { ...this.request, plan };
    return former.tables
      .filter(({ oid }) => plan.revision?.discarded.includes(oid) === true)
      .map(({ name }) => name);
  }

  async follows(...statements: readonly string[]): Promise<readonly string[]> {
    const discarded = await this.revise(...statements);
    await this.work();
    return discarded;
  }

  /** Ends the import, and compares without the product's checksums. */
  async expectEqual(): Promise<void> {
    const { name, signal, plan } = this.request;
    await withSource(this.request.source, signal, (session) => removeFromSource(session, name, signal));
    await withPostgres(this.cluster, signal, (session) => openCluster(session, name));
    await withPostgres(this.cluster, signal, (session) => removeFromTarget(session, name));
    expect(await activateTarget(this.request)).toEqual([]);
    const rows = plan.tables.map(
      (table) => `SELECT '${table.name}' || one::text COLLATE "C" FROM ONLY ${qualified(table)} AS one`,
    );
    const read = async (address: SqlAddress) => [
      await dumpedDefinitions(address, this.#source.installation),
      await withPostgres(address, signal, async (session) => {
        await session.query('SET search_path = public');
        return session.query(`${rows.join(' UNION ALL ')} ORDER BY 1`);
      }),
    ];
    expect(await read(this.cluster)).toEqual(
      await read({ ...this.#source.superuser, database: this.request.source.database }),
    );
  }
}

export const isOutdated = ({ definitions }: Partial<Facts>): boolean => definitions === 'outdated';
