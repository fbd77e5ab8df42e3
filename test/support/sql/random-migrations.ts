import { Drawing } from '../random-numbers.ts';
import { rowsOf } from './atomic-areas.ts';

const tables = ['rm_top', 'rm_below', 'rm_loose', 'rm_far', 'rm_all'];
const allRows = rowsOf(...tables);

/** Transactions that mix changes of rows, DDL and savepoints. A statement that fails is rolled back by an exception handler. */
export class RandomMigrations extends Drawing {
  #names = 0;

  statements(transactions: number): readonly string[] {
    return [
      `CREATE TABLE rm_top (id int PRIMARY KEY, v int) WITH (shard = 1);
       CREATE TABLE rm_below (id int PRIMARY KEY, v int REFERENCES rm_top ON DELETE CASCADE ON UPDATE CASCADE);
       CREATE TABLE rm_loose (id int, v int) WITH (shard = 1); CREATE TABLE rm_far (id int PRIMARY KEY, v int) WITH (shard = 2);
       CREATE TABLE rm_all (id int PRIMARY KEY, v int) WITH (shard = all)`,
      ...tables.map((table) => `INSERT INTO ${table} SELECT n, n FROM generate_series(0, 6) n`),
      ...Array.from({ length: transactions }, () => this.#transaction()).flat(),
      `DROP TABLE ${tables.join(', ')}`,
    ];
  }

  #transaction(): readonly string[] {
    const statements = [`BEGIN; SET LOCAL kluster.small_table_rows = ${this.pick(['0', '1000'])}`];
    let savepoints = 0;
    for (let step = 0; step < 16; step += 1) {
      const kind = this.random();
      if (kind < 0.15) statements.push(`SAVEPOINT s${String(savepoints++)}`);
      else if (kind < 0.3 && savepoints > 0) {
        savepoints = Math.floor(this.random() * savepoints);
        const name = `s${String(savepoints)}`;
        statements.push(`${this.maybe(0.7) ? `ROLLBACK TO ${name}; ` : ''}RELEASE ${name}; ${allRows}`);
      } else {
        const work = kind < 0.45 ? this.#definition() : this.#change();
        statements.push(
          `DO $$ BEGIN ${work}; EXCEPTION WHEN integrity_constraint_violation THEN NULL; END $$`,
        );
      }
    }
    return [...statements, allRows, `${this.pick(['COMMIT', 'ROLLBACK'])}; ${allRows}`];
  }

  #number(): string {
    return String(Math.floor(this.random() * 10));
  }

  #change(): string {
    const table = this.pick(tables);
    const [one, other] = [this.#number(), this.#number()];
    return this.pick([
      `INSERT INTO ${table} (id, v) VALUES (${one}, ${other})`,
      `INSERT INTO ${table} (id, v) SELECT n, NULL FROM generate_series(${one}, ${one} + 3) n ON CONFLICT DO NOTHING`,
      `UPDATE ${table} SET v = ${one} WHERE id >= ${other}`,
      `UPDATE ${table} SET v = abs(v - 1) WHERE v::text LIKE '${one}%'`,
      `UPDATE ${table} SET id = ${one} WHERE id = ${other}`,
      `UPDATE ${table} SET id = id + 3 WHERE id = ${other}`,
      `DELETE FROM ${table} WHERE id = ${one} OR v = ${other}`,
    ]);
  }

  #definition(): string {
    const table = this.pick(tables);
    return this.pick([
      `ALTER TABLE ${table} ADD IF NOT EXISTS extra int NOT NULL DEFAULT ${this.#number()}`,
      `ALTER TABLE ${table} DROP IF EXISTS extra`,
      `ALTER TABLE ${table} ADD IF NOT EXISTS note text DEFAULT 'n'; UPDATE ${table} SET note = NULL WHERE id = ${this.#number()}`,
      `ALTER TABLE ${table} ADD IF NOT EXISTS extra int; ALTER TABLE ${table} ALTER extra TYPE bigint USING id + 1`,
      `TRUNCATE ${table} CASCADE; INSERT INTO ${table} (id) SELECT generate_series(0, 6)`,
      `CREATE INDEX rm_${String(this.#names++)} ON ${table} (v, id)`,
      `ALTER TABLE ${table} RENAME v TO w; ALTER TABLE ${table} RENAME w TO v`,
      `ALTER TABLE ${table} RENAME TO rm_other; ${this.#change().replaceAll(table, 'rm_other')}; ALTER TABLE rm_other RENAME TO ${table}`,
    ]);
  }
}
