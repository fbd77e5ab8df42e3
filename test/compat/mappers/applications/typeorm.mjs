import { DataSource, EntitySchema } from 'typeorm';
import { show } from './show.mjs';

const id = { type: 'int', primary: true, generated: true };

/** The second version has another enumeration, one more column and one more index. */
function open(isSecond) {
  const author = new EntitySchema({
    name: 'author',
    columns: {
      id,
      mail: { type: 'varchar', length: 80, unique: true },
      likes: { type: 'int', default: 0 },
      changed: { type: 'timestamptz', updateDate: true, select: false },
    },
    relations: { posts: { type: 'one-to-many', target: 'post', inverseSide: 'author', cascade: true } },
  });
  const post = new EntitySchema({
    name: 'post',
    columns: {
      id,
      title: { type: 'text' },
      state: {
        type: 'enum',
        enum: isSecond ? ['draft', 'checked', 'public'] : ['draft', 'public'],
        default: 'draft',
      },
      facts: { type: 'jsonb', nullable: true },
      ...(isSecond && { words: { type: 'int', default: 7 } }),
    },
    indices: isSecond ? [{ columns: ['state', 'words'] }] : [],
    relations: {
      author: { type: 'many-to-one', target: 'author', onDelete: 'CASCADE' },
      tags: { type: 'many-to-many', target: 'tag', joinTable: true, cascade: true },
    },
  });
  const tag = new EntitySchema({ name: 'tag', columns: { name: { type: 'text', primary: true } } });
  return new DataSource({
    type: 'postgres',
    url: process.env.DATABASE_URL,
    entities: [author, post, tag],
    synchronize: true,
  }).initialize();
}

const everything = (source) =>
  source.getRepository('author').find({
    relations: { posts: { tags: true } },
    order: { id: 'ASC', posts: { id: 'ASC', tags: { name: 'ASC' } } },
  });

const first = await open(false);
const authors = first.getRepository('author');
await authors.save({
  mail: 'a@example.org',
  posts: [{ title: 'one', facts: { a: 1 }, tags: [{ name: 'x' }, { name: 'y' }] }, { title: 'two' }],
});
await show('duplicate', () => authors.insert({ mail: 'a@example.org' }));
await show(
  'upsert',
  async () => (await authors.upsert({ mail: 'a@example.org', likes: 3 }, ['mail'])).identifiers,
);
await show('lock', () =>
  first.transaction(async (manager) => {
    const found = await manager.findOne('author', { where: { id: 1 }, lock: { mode: 'pessimistic_write' } });
    await manager.increment('author', { id: 1 }, 'likes', 1);
    return found;
  }),
);
await show('page', () =>
  authors.findAndCount({ relations: { posts: true }, order: { id: 'ASC', posts: { id: 'ASC' } }, take: 1 }),
);
await show('relations', () => everything(first));
await first.destroy();

const second = await open(true);
await show('changes left', async () => (await second.driver.createSchemaBuilder().log()).upQueries);
await second.getRepository('post').update({ title: 'two' }, { state: 'checked' });
await show('migrated', () => everything(second));
await second.getRepository('author').delete(1);
await show('cascade', () => second.getRepository('post').count());
await second.destroy();
