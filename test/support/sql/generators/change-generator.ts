import { Drawing } from '../../random-numbers.ts';

/** `item` refers to `owner`, and `piece` to `item`; `task` and `note` stand alone. All have the same columns. */
const linkedTables = ['owner', 'item', 'piece'] as const;
const freeTables = ['task', 'note'] as const;
const tables = [...linkedTables, ...freeTables] as const;
type Table = (typeof tables)[number];

const rowsPerTable = 8;

/** The rows of all tables, with those that triggers have written. */
export const changedRows = [...tables, 'trail']
  .map((table) => `SELECT '${table}', t::text FROM ${table} t`)
  .join(' UNION ALL ');

const triggerFunctions = `
  CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO trail VALUES (concat_ws(' ', tg_table_name, tg_when, tg_level, tg_op, old, '>', new));
    IF tg_op = 'DELETE' THEN RETURN old; END IF; RETURN new; END $$;
  CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF old.id = 7 THEN RAISE 'must be kept'; END IF;
    IF tg_op = 'DELETE' THEN RETURN old; END IF; RETURN new; END $$;
  CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN new.n := new.n + 1000; RETURN new; END $$`;

/** Volatile functions that read and write one table. */
const functionsOf = (table: Table): string => `
  CREATE FUNCTION count_${table}() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count(*) FROM ${table}); END $$;
  CREATE FUNCTION sum_${table}() RETURNS int LANGUAGE sql AS $$ SELECT coalesce(sum(n), 0)::int FROM ${table} $$;
  CREATE FUNCTION get_${table}(i int) RETURNS int LANGUAGE plpgsql AS $$
    BEGIN RETURN coalesce((SELECT n FROM ${table} WHERE id = i), -1); END $$;
  CREATE FUNCTION raise_${table}(i int) RETURNS int LANGUAGE plpgsql AS $$
    BEGIN UPDATE ${table} SET n = n + 100 WHERE id = i; RETURN found::int; END $$;
  CREATE FUNCTION remove_${table}(i int) RETURNS int LANGUAGE plpgsql AS $$
    BEGIN DELETE FROM ${table} WHERE id = i; RETURN found::int; END $$;
  CREATE FUNCTION put_${table}(i int) RETURNS int LANGUAGE sql AS $$
    INSERT INTO ${table} (id, n) VALUES (i, 0) ON CONFLICT (id) DO UPDATE SET n = ${table}.n + 10 RETURNING n $$;
  CREATE FUNCTION try_${table}(i int) RETURNS int LANGUAGE plpgsql AS $$
    BEGIN INSERT INTO ${table} (id, n) VALUES (i, 5); RETURN 1; EXCEPTION WHEN unique_violation THEN RETURN 0; END $$`;

const functionsOfRow = ['get', 'raise', 'remove', 'put', 'try'] as const;

/**
 * Generates statements that change rows in several ways at once: by the parts of a WITH, by functions, by triggers and by the
 * actions of foreign keys. The servers visit rows in different orders, so no result may depend on this order.
 */
export class ChangeGenerator extends Drawing {
  /** For an empty schema. */
  schema(): readonly string[] {
    return [
      ...tables.map((table, index) =>
        this.table(table, index < linkedTables.length ? tables[index - 1] : undefined),
      ),
      `CREATE TABLE trail (what text) WITH (shard = ${this.shard()})`,
      [triggerFunctions, ...tables.map(functionsOf)].join(';'),
      ...tables.map(
        (table) =>
          `INSERT INTO ${table} SELECT g, g, 1 + g * ${this.number(3)} % ${String(rowsPerTable)} FROM generate_series(1, ${String(rowsPerTable)}) g`,
      ),
      ...tables.flatMap((table) => this.triggers(table)),
    ];
  }

  statement(): string {
    return this.pick([
      () => this.change(this.pick(tables)),
      () => this.change(this.pick(linkedTables)),
      () => this.chain(),
      () => this.chain(),
      () => this.callsAfterChange(),
      () => this.callsWithinChange(),
      () => (this.maybe(0.85) ? this.merge() : this.dividedRead()),
    ])();
  }

  private merge(): string {
    const table = this.pick(tables);
    const other = this.sameOrOther(table);
    const source = this.pick([
      `SELECT g FROM generate_series(${this.number(rowsPerTable)}, 11) g`,
      `SELECT id + 2 FROM ${other} WHERE ${this.condition()}`,
      `SELECT up FROM ${other} WHERE up IS NOT NULL`,
      `VALUES (${this.number(12)})`,
      `VALUES (${this.number(12)}), (${this.number(12)}), (${this.number(12)})`,
    ]);
    const value = (): string =>
      this.pick(['g', 'DEFAULT', `(SELECT sum(n) FROM ${other} o WHERE o.id < g)`, `get_${other}(g)`]);
    const matched = (): string =>
      this.pick([
        'DELETE',
        'DO NOTHING',
        `UPDATE SET n = ${value()}`,
        'UPDATE SET id = id + 20',
        `UPDATE SET up = ${this.number(9)}, n = n + g`,
      ]);
    return [
      `MERGE INTO ${table} USING (${source}) s (g) ON id = g WHEN MATCHED AND ${this.condition()} THEN ${matched()}`,
      ...[
        `WHEN MATCHED THEN ${matched()}`,
        `WHEN NOT MATCHED AND g <> 10 THEN INSERT VALUES (g, ${value()}, ${this.number(9)})`,
      ].filter(() => this.maybe(0.8)),
    ].join(' ');
  }

  /** Reads a table in ranges of pages, or through more tables than MySQL joins. */
  private dividedRead(): string {
    const table = this.pick(tables);
    const border = `'(${this.number(3)},0)'`;
    if (this.maybe(0.8))
      return [`BETWEEN '(0,0)' AND ${border}`, `>= ${border}`]
        .map((range) => `SELECT * FROM ${table} WHERE ctid ${range}`)
        .join(' UNION ALL ');
    const joins = Array.from(
      { length: 64 },
      (_, at) =>
        `LEFT JOIN ${this.pick(linkedTables)} t${String(at + 1)} ON t${String(at + 1)}.id = t${String(at)}.up`,
    );
    return `SELECT t0.id, t64.n FROM ${table} t0 ${joins.join(' ')}`;
  }

  private number(most: number): string {
    return String(1 + Math.floor(this.random() * most));
  }

  /** Mostly the same one, because the shard then enforces the foreign keys. */
  private shard(): string {
    return this.maybe(0.8) ? '1' : '2';
  }

  private table(name: Table, parent: Table | undefined): string {
    const action = (): string => this.pick(['CASCADE', 'CASCADE', 'CASCADE', 'SET NULL', 'NO ACTION']);
    const key =
      parent === undefined ? '' : ` REFERENCES ${parent} ON DELETE ${action()} ON UPDATE ${action()}`;
    const table = `CREATE TABLE ${name} (id int PRIMARY KEY, n int, up int${key})`;
    if (name !== 'task' || this.maybe(0.5))
      return `${table} WITH (shard = ${name === 'note' && this.maybe(0.3) ? 'all' : this.shard()})`;
    return `${table} PARTITION BY RANGE (id);
      CREATE TABLE task_low PARTITION OF task FOR VALUES FROM (0) TO (5) WITH (shard = 1);
      CREATE TABLE task_high PARTITION OF task DEFAULT WITH (shard = ${this.shard()})`;
  }

  private triggers(table: Table): readonly string[] {
    const when = (): string => this.pick(['BEFORE', 'AFTER']);
    const events = (): string =>
      this.pick(['DELETE', 'UPDATE', 'UPDATE OF up', 'INSERT OR UPDATE OR DELETE']);
    return [
      `${when()} ${events()} ON ${table} FOR EACH ROW EXECUTE FUNCTION audit()`,
      `${when()} ${this.pick(['DELETE', 'UPDATE'])} ON ${table} FOR EACH ROW EXECUTE FUNCTION guard()`,
      `BEFORE ${this.pick(['INSERT', 'UPDATE'])} ON ${table} FOR EACH ROW EXECUTE FUNCTION stamp()`,
      `${when()} ${events()} ON ${table} FOR EACH STATEMENT EXECUTE FUNCTION audit()`,
    ].flatMap((trigger, index) => (this.maybe(0.2) ? [`CREATE TRIGGER t${String(index)} ${trigger}`] : []));
  }

  /** Some that the shard checks, and some for which the compute node reads the rows. */
  private condition(): string {
    const id = (): string => this.number(rowsPerTable);
    return this.pick([
      `id = ${id()}`,
      `id <= ${id()}`,
      `id IN (${id()}, ${id()}, ${id()})`,
      `id IN (SELECT unnest('{${id()},${id()}}'::int[]))`,
      `abs(id - ${id()}) < 2`,
    ]);
  }

  private conflict(table: Table): string {
    return this.pick([
      '',
      ' ON CONFLICT DO NOTHING',
      ` ON CONFLICT (id) DO UPDATE SET n = ${table}.n + excluded.n`,
    ]);
  }

  /** Some of them exist, or none. */
  private newIds(): string {
    const first = this.pick([rowsPerTable - 1, rowsPerTable + 1, rowsPerTable + 1]);
    return `generate_series(${String(first)}, ${String(first + 3)}) g`;
  }

  private change(table: Table, keepsKeys = false): string {
    return this.pick([
      () => `DELETE FROM ${table} WHERE ${this.condition()}`,
      () => `UPDATE ${table} SET n = n + 1 WHERE ${this.condition()}`,
      () => `UPDATE ${table} SET ${keepsKeys ? 'n = -n' : 'id = id + 20'} WHERE ${this.condition()}`,
      () =>
        `INSERT INTO ${table} SELECT g, 1, ${this.number(rowsPerTable)} FROM ${this.newIds()}${this.conflict(table)}`,
    ])();
  }

  /** A change of the rows that `source` has returned. */
  private follower(table: Table, source: string): string {
    const ids = this.pick([`IN (SELECT id FROM ${source})`, `= ANY (array(SELECT id FROM ${source}))`]);
    return this.pick([
      () => `INSERT INTO ${table} SELECT id, n + 50, up FROM ${source}${this.conflict(table)}`,
      () => `INSERT INTO ${table} SELECT id, n + 50, up FROM ${source}${this.conflict(table)}`,
      () => `INSERT INTO ${table} SELECT id + 40, n, up FROM ${source}${this.conflict(table)}`,
      () => `UPDATE ${table} SET n = n * 2 WHERE id ${ids}`,
      () => `UPDATE ${table} SET n = s.n + 7 FROM ${source} s WHERE ${table}.id = s.id`,
      () => `DELETE FROM ${table} WHERE id ${ids}`,
    ])();
  }

  private sameOrOther(table: Table): Table {
    return this.maybe(0.6) ? table : this.pick(tables);
  }

  private chain(): string {
    const first = this.pick(tables);
    const second = this.sameOrOther(first);
    const start = `WITH a AS (${this.change(first, true)} RETURNING *)`;
    const follower = this.follower(second, 'a');
    if (this.maybe(0.5)) return `${start} ${follower}`;
    const both = `${start}, b AS (${follower} RETURNING ${second}.*)`;
    return this.pick([
      () => `${both} SELECT * FROM b UNION ALL SELECT * FROM ${first}`,
      () => `${both} SELECT id, (SELECT n FROM ${second} t WHERE t.id = b.id) FROM b`,
      () => `${both} ${this.follower(this.pick(freeTables.filter((table) => table !== first)), 'b')}`,
    ])();
  }

  private callFor(table: Table, id: string): string {
    return `${this.pick(functionsOfRow)}_${table}(${id})`;
  }

  private callsAfterChange(): string {
    const table = this.pick(tables);
    const call = this.callFor(this.sameOrOther(table), 'id');
    const change = `${this.change(table, true)} RETURNING id`;
    return this.pick([
      `WITH a AS (${change}) SELECT id, ${call} FROM a`,
      `WITH a AS (${change}) SELECT sum(${call}) FROM a`,
      `${change}, ${call}`,
    ]);
  }

  private callsWithinChange(): string {
    const table = this.pick(tables);
    const used = this.sameOrOther(table);
    const total = `${this.pick(['count', 'sum'])}_${used}()`;
    return this.pick([
      () => `INSERT INTO ${table} SELECT g, ${total} FROM ${this.newIds()}${this.conflict(table)}`,
      () => `INSERT INTO ${table} VALUES (11, ${total}), (12, ${total}), (13, ${total})`,
      () =>
        `INSERT INTO ${table} SELECT g, ${this.callFor(used, 'g - 1')} FROM ${this.newIds()}${this.conflict(table)}`,
      () => `UPDATE ${table} SET n = n + ${this.callFor(used, 'id')} WHERE ${this.condition()}`,
      () => `UPDATE ${table} SET n = n + 1 WHERE ${this.condition()} RETURNING sum_${table}()`,
      () => `DELETE FROM ${table} WHERE ${this.condition()} RETURNING count_${used}()`,
    ])();
  }
}
