import type { Subject } from '../distributed/subject.ts';
import { median } from '../support/statistics.ts';
import { repeated, type Size } from './work.ts';

export interface KeyCost {
  /** In ms. */
  readonly without: number;
  readonly with: number;
  readonly ratio: number;
}

/** Single inserts into two distributed tables, of which one has a unique key without the distribution column. */
export async function measureGlobalKey(cluster: Subject, rounds: number, size: Size): Promise<KeyCost> {
  const schema = await cluster.createSchema('global_key');
  return schema.withSession(async (session) => {
    for (const [table, key] of [
      ['plain', ''],
      ['keyed', 'UNIQUE'],
    ] as const)
      await session.query(
        `CREATE TABLE ${table} (tenant_id int, id bigint, email varchar(100) ${key}, PRIMARY KEY (tenant_id, id))
           WITH (distribute_by = tenant_id)`,
      );
    const insert = (table: string, round: number): Promise<number> =>
      repeated(
        session,
        size.repetitions,
        { text: `INSERT INTO ${table} VALUES ($1, $2::bigint, $2::bigint || '@example.com')`, rows: 1 },
        (turn) => [turn % size.tenants, round * size.repetitions + turn],
      );
    const seen: KeyCost[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const [without, withKey] = [await insert('plain', round), await insert('keyed', round)];
      seen.push({ without, with: withKey, ratio: withKey / without });
    }
    const of = (name: keyof KeyCost): number => median(seen.map((cost) => cost[name]));
    return { without: of('without'), with: of('with'), ratio: of('ratio') };
  });
}
