/**
 * Tables with the indexes and keys that extension 1.2 accepts. All values of a row follow from its `id`, for which `#`
 * stands in the expressions.
 */
export interface EarlierTable {
  readonly name: string;
  readonly rows: number;
  readonly definitions: readonly string[];
  /** Of the columns beside `id`. */
  readonly values: Readonly<Record<string, string>>;
  /** Conditions that only this row fulfils, one for each index. */
  readonly lookups: readonly string[];
  /** Values with which a new row violates a key, and the error. */
  readonly violations?: readonly (readonly [Readonly<Record<string, string>>, string])[];
}

const email = `'User' || # || '@Example.org'`;
const longText = `repeat('x', 300) || #`;
const url = `'https://example.org/' || #`;
const byEmail = `lower(email) = lower(${email})`;

/** Referenced tables come first. */
export const earlierTables: readonly EarlierTable[] = [
  {
    name: 'person',
    rows: 2000,
    definitions: [
      `CREATE TABLE person (id int PRIMARY KEY, email text, nick citext, amount numeric, bio text,
         name text COLLATE "und-x-icu", doc jsonb, tags int[], score int, code text) WITH (shard = 1)`,
      ...['(lower(email))', '(nick)', '(amount)', '(bio)', '(name)', '(score) WHERE score > 0']
        .concat('USING gin (doc)', 'USING gin (tags)', 'USING hash (code)')
        .map((index) => `CREATE INDEX ON person ${index}`),
    ],
    values: {
      email,
      nick: `'Nick' || #`,
      amount: '# + 0.25',
      bio: longText,
      name: `'Ärger' || # || 'z'`,
      doc: `jsonb_build_object('n', #, 'kind', 'person')`,
      tags: 'ARRAY[0, #]',
      score: '#',
      code: 'md5(#::text)',
    },
    lookups: [
      byEmail,
      `nick = ('NICK' || #)::citext`,
      'amount BETWEEN # AND # + 0.5',
      `bio = ${longText}`,
      `name BETWEEN 'ärger' || # || 'y' AND 'ärger' || # || 'zz'`,
      `doc @> jsonb_build_object('n', #)`,
      'tags @> ARRAY[#]',
      'score = # AND score > 0',
      'code = md5(#::text)',
    ],
  },
  {
    name: 'account',
    rows: 2000,
    definitions: [
      `CREATE TABLE account (id int PRIMARY KEY, email text, number numeric UNIQUE, slot int, active boolean,
         seat int, hall int, UNIQUE NULLS NOT DISTINCT (seat, hall)) WITH (shard = 2)`,
      'CREATE UNIQUE INDEX ON account (lower(email))',
      'CREATE UNIQUE INDEX ON account (slot) WHERE active',
    ],
    values: { email, number: '# + 0.5', slot: '#', active: 'true', seat: '#', hall: 'NULL::int' },
    lookups: [byEmail, 'number = # + 0.5', 'slot = # AND active', 'seat = # AND hall IS NULL'],
    violations: [
      [{ email: `'USER7@example.org'` }, '23505'],
      [{ number: '7.5' }, '23505'],
      [{ slot: '7' }, '23505'],
      [{ seat: '7' }, '23505'],
    ],
  },
  {
    name: 'page',
    rows: 2000,
    definitions: ['CREATE TABLE page (id int, url text PRIMARY KEY) WITH (shard = 1)'],
    values: { url },
    lookups: [`url = ${url}`],
    violations: [[{ url: `'https://example.org/7'` }, '23505']],
  },
  // The shard enforces the key of the first, the compute nodes that of the second.
  ...['link', 'visit'].map((name, at): EarlierTable => ({
    name,
    rows: 1500,
    definitions: [
      `CREATE TABLE ${name} (id int PRIMARY KEY, url text REFERENCES page ON UPDATE CASCADE)
         WITH (shard = ${String(at + 1)})`,
      `CREATE INDEX ON ${name} (url)`,
    ],
    values: { url },
    lookups: [`url = ${url}`],
    violations: [[{ url: `'nowhere'` }, '23503']],
  })),
  {
    name: 'event',
    rows: 3000,
    definitions: [
      'CREATE TABLE event (id int PRIMARY KEY, email text, doc jsonb) PARTITION BY HASH (id)',
      'CREATE TABLE event_0 PARTITION OF event FOR VALUES WITH (MODULUS 2, REMAINDER 0) WITH (shard = 1)',
      'CREATE TABLE event_1 PARTITION OF event FOR VALUES WITH (MODULUS 2, REMAINDER 1) WITH (shard = 2)',
      'CREATE INDEX ON event (lower(email))',
      'CREATE INDEX ON event USING gin (doc)',
    ],
    values: { email, doc: `jsonb_build_object('n', #)` },
    lookups: [byEmail, `doc @> jsonb_build_object('n', #)`],
  },
  {
    name: 'mirrored',
    rows: 1500,
    definitions: [
      'CREATE TABLE mirrored (id int, url text PRIMARY KEY, email text) WITH (shard = all)',
      'CREATE UNIQUE INDEX ON mirrored (lower(email))',
    ],
    values: { url, email },
    lookups: [`url = ${url}`, byEmail],
    violations: [[{ email: `'USER7@example.org'` }, '23505']],
  },
  {
    name: 'keyless',
    rows: 1500,
    definitions: [
      'CREATE TABLE keyless (id int, email text) WITH (shard = 2)',
      'CREATE INDEX ON keyless (lower(email))',
    ],
    values: { email },
    lookups: [byEmail],
  },
  {
    name: 'small',
    rows: 300,
    definitions: [
      'CREATE TABLE small (id int, url text PRIMARY KEY, email text, tags int[]) WITH (shard = 2)',
      'CREATE UNIQUE INDEX ON small (lower(email))',
      'CREATE INDEX ON small USING gin (tags)',
    ],
    values: { url, email, tags: 'ARRAY[#]' },
    lookups: [`url = ${url}`, byEmail, 'tags @> ARRAY[#]'],
    violations: [[{ email: `'USER7@example.org'` }, '23505']],
  },
];

export const forRow = (text: string, id: number | string): string => text.replaceAll('#', String(id));

/** `id`: a number, or a column of a `FROM` that the caller appends. */
export function insertion(
  table: EarlierTable,
  id: number | string,
  others: Readonly<Record<string, string>> = {},
): string {
  const values = { id: '#', ...table.values, ...others };
  const list = Object.values(values).join(', ');
  return forRow(`INSERT INTO ${table.name} (${Object.keys(values).join(', ')}) SELECT ${list}`, id);
}

/** Gives a row all values of another id. */
export function renumbering({ name, values }: EarlierTable, from: number, to: number): string {
  const changes = Object.entries({ id: '#', ...values }).map(([column, value]) => `${column} = ${value}`);
  return `UPDATE ${name} SET ${forRow(changes.join(', '), to)} WHERE id = ${String(from)}`;
}
