import type { Client } from 'pg';
import { quoteIdentifier } from '../../../src/base/engines/postgres/quote.ts';
import { Random } from '../../chaos/support/random.ts';
import { createFirstTables } from '../lifetime/definitions.ts';
import { oddRole } from '../lifetime/names.ts';
import { TableMaker, type Table } from '../lifetime/tables.ts';
import { withoutShard, type Twins } from '../lifetime/twins.ts';
import { Writer } from '../lifetime/writer.ts';
import type { Application } from './application.ts';

interface Parts {
  readonly seed: number;
  readonly application: Application;
  /** The application's plain PostgreSQL, and a database of the cluster that only shows which definitions it supports. */
  readonly trial: Twins;
  readonly source: Client;
  readonly shards: readonly number[];
}

/**
 * Creates and fills the tables of a lifetime on the source.
 * @returns their writer, and those which the lifetime has mirrored
 */
export async function generateSource({ seed, application, trial, source, shards }: Parts) {
  const random = new Random(seed);
  const tables: Table[] = [];
  const writer = new Writer(application, tables, new Random(-seed));
  const mirrored: string[] = [];
  const tryToDefine = async (statement: string): Promise<boolean> => {
    if ((await trial.tryToDefine(statement)) !== null) return false;
    await source.query(withoutShard(statement));
    mirrored.push(...(/^CREATE TABLE (.+?) \(id .* WITH \(shard = all\)$/su.exec(statement)?.slice(1) ?? []));
    return true;
  };
  const define = async (statements: readonly string[]): Promise<void> => {
    for (const statement of statements)
      if (!(await tryToDefine(statement))) throw new Error(`refused: ${statement}`);
  };
  const maker = new TableMaker(random);
  await createFirstTables({
    maker,
    random,
    tables,
    writer,
    tryToDefine,
    twins: { define },
    shardIds: () => Promise.resolve(shards),
  });
  // The import must create the role.
  for (const drop of ['DROP OWNED BY', 'DROP ROLE'])
    await trial.node().query(`${drop} ${quoteIdentifier(oddRole)}`);
  return { writer, mirrored };
}
