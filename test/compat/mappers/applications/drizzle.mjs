import { pushSchema } from 'drizzle-kit/api';
import { count, eq, relations, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { index, integer, jsonb, pgEnum, pgTable, serial, text } from 'drizzle-orm/pg-core';
import { show } from './show.mjs';

/** The second version has another enumeration, one more column and one more index. */
function schemaOf(isSecond) {
  const state = pgEnum('state', isSecond ? ['draft', 'checked', 'public'] : ['draft', 'public']);
  const authors = pgTable('authors', {
    id: serial().primaryKey(),
    mail: text().notNull().unique(),
    likes: integer().notNull().default(0),
  });
  const posts = pgTable(
    'posts',
    {
      id: integer().primaryKey().generatedAlwaysAsIdentity(),
      author: integer().references(() => authors.id, { onDelete: 'cascade' }),
      state: state().default('draft'),
      facts: jsonb(),
      ...(isSecond && { words: integer().notNull().default(7) }),
    },
    (table) => (isSecond ? [index().on(table.state, table.words)] : []),
  );
  const written = relations(authors, ({ many }) => ({ posts: many(posts) }));
  const writer = relations(posts, ({ one }) => ({
    writer: one(authors, { fields: [posts.author], references: [authors.id] }),
  }));
  return { state, authors, posts, written, writer };
}

async function push(schema) {
  const database = drizzle(process.env.DATABASE_URL, { schema });
  const changes = await pushSchema(schema, database);
  await show('\nstatements', () => Promise.resolve(changes.statementsToExecute));
  await changes.apply();
  return database;
}

const { authors, posts, ...rest } = schemaOf(false);
const first = await push({ authors, posts, ...rest });
const author = { mail: 'a@example.org' };
await show('insert', () => first.insert(authors).values(author).returning());
await first.insert(posts).values([{ author: 1, facts: { a: 1 } }, { author: 1 }]);
await show('duplicate', () => first.insert(authors).values(author));
await show('missing author', () => first.insert(posts).values({ author: 9 }));
await show('upsert', () =>
  first
    .insert(authors)
    .values(author)
    .onConflictDoUpdate({ target: authors.mail, set: { likes: sql`${authors.likes} + 3` } })
    .returning(),
);
await show('lock', () =>
  first.transaction((inside) => inside.select().from(authors).where(eq(authors.id, 1)).for('update')),
);
await show('relations', () => first.query.authors.findMany({ with: { posts: { orderBy: posts.id } } }));
await first.$client.end();

const changed = schemaOf(true);
const second = await push(changed);
await show('migrated', () =>
  second.update(changed.posts).set({ state: 'checked' }).where(eq(changed.posts.id, 2)).returning(),
);
await second.delete(changed.authors);
await show('cascade', () => second.select({ posts: count() }).from(changed.posts));
await second.$client.end();
await (await push(changed)).$client.end();
