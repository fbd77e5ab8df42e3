import { DataTypes, Op, Sequelize } from 'sequelize';
import { show } from './show.mjs';

const database = new Sequelize(process.env.DATABASE_URL, { logging: false, define: { timestamps: false } });
const Author = database.define('author', {
  mail: { type: DataTypes.STRING, unique: true, allowNull: false },
  likes: { type: DataTypes.INTEGER, defaultValue: 0 },
});
const columns = { title: DataTypes.TEXT, state: DataTypes.ENUM('draft', 'public'), facts: DataTypes.JSONB };
const Post = database.define('post', columns);
const Tag = database.define('tag', { name: { type: DataTypes.STRING, primaryKey: true } });
Author.hasMany(Post, { onDelete: 'CASCADE' });
Post.belongsToMany(Tag, { through: 'post_tags' });
Tag.belongsToMany(Post, { through: 'post_tags' });
await database.sync();

const include = [{ model: Post, include: [Tag] }];
const everything = () => Author.findAll({ include, order: ['id', [Post, 'id'], [Post, Tag, 'name']] });
await Author.create(
  {
    mail: 'a@example.org',
    posts: [{ title: 'one', state: 'draft', facts: { a: 1 }, tags: [{ name: 'x' }] }],
  },
  { include },
);
await show('duplicate', () => Author.create({ mail: 'a@example.org' }));
await show(
  'upsert',
  async () => (await Author.upsert({ mail: 'a@example.org', likes: 3 }, { conflictFields: ['mail'] }))[0],
);
await show('find or create', async () => (await Tag.findOrCreate({ where: { name: 'y' } }))[1]);
await show('lock', () =>
  database.transaction(async (transaction) => {
    const found = await Author.findByPk(1, { transaction, lock: true, skipLocked: true });
    return (await found.increment('likes', { transaction })).likes;
  }),
);
await show('json', () => Post.count({ where: { 'facts.a': { [Op.gte]: 1 } } }));
await show('relations', everything);

const migration = database.getQueryInterface();
await migration.addColumn('posts', 'words', { type: DataTypes.INTEGER, allowNull: false, defaultValue: 7 });
await migration.renameColumn('posts', 'words', 'size');
await migration.changeColumn('posts', 'size', { type: DataTypes.BIGINT });
await migration.addIndex('posts', ['state', 'size']);
await show('described', () => migration.describeTable('posts'));
const Changed = database.define('post', {
  ...columns,
  state: DataTypes.ENUM('draft', 'checked', 'public'),
  authorId: DataTypes.INTEGER,
});
await Changed.sync({ alter: true });
await show('changed enumeration', () =>
  Changed.update({ state: 'checked' }, { where: {}, returning: ['state'] }),
);
await Author.destroy({ where: { id: 1 } });
await show('after the author', () => Changed.count());
await database.close();
