import { once } from 'node:events';
import { createServer } from 'node:http';
import { clientOf, freePort, show, urls, withServer } from './support.mjs';

/** Miniflux creates its schema through the first address in DATABASES. A second Miniflux serves the other address. */

const animals = ['cats', 'dogs', 'Möwen'];
let newest = 30;
const item = (feed, n) => `<item><guid>${feed}/${n}</guid><title>About ${animals[n % 3]} ${n}</title>
  <link>http://127.0.0.1${feed}/${n}</link><category>tag${n % 2}</category><pubDate>${new Date(1.7e12 + n * 3.6e6).toUTCString()}</pubDate>
  <description>Story ${n} of ${newest}: ${'all is well. '.repeat(n * 20)}${n % 10 === 0 ? 'A rare zebra.' : ''}</description>
  <enclosure url="http://127.0.0.1/${'sound'.repeat(n * 8)}.mp3" length="${n}" type="audio/mpeg"/></item>`;
const feeds = createServer(({ url }, response) => {
  const [path] = url.split('?');
  const items = Array.from({ length: 30 }, (_, at) => item(path, newest - at));
  response.writeHead(path.startsWith('/feed') ? 200 : 404, { 'content-type': 'application/rss+xml' });
  response.end(
    `<rss version="2.0"><channel><title>Feed ${path}</title><link>${site}</link>${items.join('')}</channel></rss>`,
  );
}).listen(0, '127.0.0.1');
await once(feeds, 'listening');
const site = `http://127.0.0.1:${feeds.address().port}`;

const password = 'only for this test';
const account = (base, user) => clientOf(`${base}/v1`, `Basic ${btoa(`${user}:${password}`)}`);

async function withMiniflux(database, work) {
  const address = `127.0.0.1:${await freePort()}`;
  const environment = {
    DATABASE_URL: `${database}?sslmode=disable`,
    LISTEN_ADDR: address,
    RUN_MIGRATIONS: '1',
    CREATE_ADMIN: '1',
    ADMIN_USERNAME: 'admin',
    ADMIN_PASSWORD: password,
    FETCHER_ALLOW_PRIVATE_NETWORKS: '1',
  };
  const base = `http://${address}`;
  const log = await withServer(['bin/miniflux.app'], { environment, url: `${base}/healthcheck` }, () =>
    work(base),
  );
  show(
    'errors',
    log.filter((line) => line.includes('level=ERROR')),
  );
}

async function use(bases) {
  const admin = account(bases[0], 'admin');
  const { id: user } = await admin('POST', '/users', { username: 'reader', password });
  const [first, second] = bases.map((base) => account(base, 'reader'));
  const list = async (query) => {
    const { total, entries } = await second('GET', `/entries?${query}`);
    show(query.replace(/feed_id=\d+&/, ''), [total, entries.map(({ title }) => title)]);
    return entries;
  };
  const category = await first('POST', '/categories', { title: 'News' });
  show('the same category', await second('POST', '/categories', { title: 'news' }, 4));
  const subscribe = (client, path, status) =>
    client('POST', '/feeds', { feed_url: site + path, category_id: category.id }, status);
  const { feed_id: feed } = await subscribe(first, '/feed1');
  const { feed_id: other } = await subscribe(second, `/feed2?token=${'x'.repeat(1200)}`);
  show('the same feed', await subscribe(second, '/feed1', 4));

  const entries = await list(`feed_id=${feed}&order=published_at&direction=desc&limit=4`);
  show('enclosure', (await first('GET', `/entries/${entries[0].id}`)).enclosures[0].url.length);
  for (const words of ['zebra', 'möwen', 'cats zebra', 'unicorn'])
    await list(`search=${encodeURIComponent(words)}&feed_id=${feed}&order=published_at&limit=4`);
  await first('PUT', '/entries', { entry_ids: entries.slice(0, 2).map(({ id }) => id), status: 'read' });
  await first('PUT', `/entries/${entries[3].id}/bookmark`);
  await first('PUT', `/entries/${entries[2].id}`, { title: 'About a unicorn' });
  for (const query of ['status=read', 'starred=true', 'search=unicorn'])
    await list(`${query}&order=published_at`);
  await list(`tags=tag1&feed_id=${feed}&order=published_at&limit=2&offset=3`);

  newest += 5;
  await Promise.all([first('PUT', `/feeds/${feed}/refresh`), second('PUT', `/feeds/${other}/refresh`)]);
  await list(`feed_id=${feed}&status=unread&order=published_at&direction=desc&limit=7`);
  await second('PUT', `/feeds/${other}/mark-all-as-read`);
  const { reads, unreads } = await first('GET', '/feeds/counters');
  show('counters', [reads[feed], unreads[feed], reads[other]]);
  const counted = await second('GET', '/categories?counts=true');
  show(
    'categories',
    counted.map((one) => [one.title, one.feed_count, one.total_unread]),
  );
  const { token } = await first('POST', '/api-keys', { description: 'phone' });
  show('by key', (await fetch(`${bases[1]}/v1/me`, { headers: { 'x-auth-token': token } })).status);
  await first('DELETE', `/feeds/${other}`);
  await list('order=published_at&limit=1');
  await first('DELETE', `/categories/${category.id}`);
  await list('limit=1');
  await admin('DELETE', `/users/${user}`);
}

try {
  await withMiniflux(urls[0], (first) => withMiniflux(urls[1], (second) => use([first, second])));
} finally {
  feeds.close();
}
