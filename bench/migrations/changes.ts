/** What a statement may cost at any size of the table, in ms. */
interface Bounds {
  readonly wait?: number;
  readonly time?: number;
}

export interface Change {
  readonly title: string;
  readonly statement: string;
  readonly bounds: Bounds;
}

const instant: Bounds = { wait: 200, time: 1000 };
const online: Bounds = { wait: 200 };
const alter = (title: string, clauses: string, bounds: Bounds): Change => ({
  title,
  statement: `ALTER TABLE item ${clauses}`,
  bounds,
});

export const kinds = 100;

export const tables = `
  CREATE TABLE kind (id int PRIMARY KEY);
  INSERT INTO kind SELECT generate_series(1, ${String(kinds)});
  CREATE TABLE item (id int PRIMARY KEY, n int NOT NULL, kind int, amount int, code text, label varchar(20), spare int NOT NULL DEFAULT 0)`;

export const inBlock: Change = {
  title: 'type with `USING`, in a transaction block',
  statement: 'BEGIN; ALTER TABLE item ALTER code TYPE int USING code::int; COMMIT',
  bounds: {},
};

/** In the order in which they run on one table. */
export const changes: readonly Change[] = [
  alter('add `boolean` with a default', 'ADD flag boolean NOT NULL DEFAULT false', instant),
  alter('add `text` with a default', "ADD note text DEFAULT 'x'", instant),
  alter('add `jsonb` with a default', "ADD extra jsonb NOT NULL DEFAULT '{}'", instant),
  alter('add with `now()`', 'ADD seen timestamptz NOT NULL DEFAULT now()', instant),
  alter('rename a column', 'RENAME spare TO unused', instant),
  alter('drop a column', 'DROP unused', instant),
  alter('widen a `varchar`', 'ALTER label TYPE varchar(200)', instant),
  alter('check, `NOT VALID`', 'ADD CONSTRAINT counted CHECK (n >= 0) NOT VALID', instant),
  alter('validate the check', 'VALIDATE CONSTRAINT counted', online),
  alter(
    'foreign key, `NOT VALID`',
    'ADD CONSTRAINT known FOREIGN KEY (kind) REFERENCES kind NOT VALID',
    instant,
  ),
  alter('validate the foreign key', 'VALIDATE CONSTRAINT known', online),
  {
    title: '`CREATE INDEX CONCURRENTLY`',
    statement: 'CREATE INDEX CONCURRENTLY by_amount ON item (amount)',
    bounds: online,
  },
  { title: '`DROP INDEX CONCURRENTLY`', statement: 'DROP INDEX CONCURRENTLY by_amount', bounds: online },
  alter('`int` to `bigint`', 'ALTER amount TYPE bigint', online),
  alter('add with a volatile default', 'ADD draw float8 DEFAULT random()', online),
  inBlock,
];

/** The last one, after the rows have been counted. */
export const truncation: Change = { title: '`TRUNCATE`', statement: 'TRUNCATE item', bounds: instant };
