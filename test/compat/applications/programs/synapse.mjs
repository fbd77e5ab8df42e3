import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { clientOf, freePort, show, until, urls, withServer } from './support.mjs';

/** Synapse creates its schema through the first address in DATABASES, and is then restarted with the other one. */

const directory = await mkdtemp(join(tmpdir(), 'synapse-'));
const port = await freePort();
const base = `http://127.0.0.1:${port}`;
const password = 'only for this test';
const unlimited = { per_second: 1000, burst_count: 1000 };
const secret = randomBytes(16).toString('hex');
const file = join(directory, 'homeserver.yaml');

async function withSynapse(dsn, work) {
  const configuration = {
    server_name: 'localhost',
    report_stats: false,
    database: { name: 'psycopg2', args: { dsn } },
    listeners: [{ port, bind_addresses: ['127.0.0.1'], type: 'http', resources: [{ names: ['client'] }] }],
    signing_key: `ed25519 a ${Buffer.from(secret).toString('base64').replaceAll('=', '')}`,
    media_store_path: join(directory, 'media'),
    pid_file: join(directory, 'pid'),
    macaroon_secret_key: secret,
    registration_shared_secret: secret,
    trusted_key_servers: [],
    federation_domain_whitelist: [],
    enable_registration: true,
    enable_registration_without_verification: true,
    bcrypt_rounds: 4,
    user_directory: { search_all_users: true },
    room_list_publication_rules: [{ action: 'allow' }],
    background_updates: { sleep_enabled: false },
    rc_message: unlimited,
    rc_registration: unlimited,
    rc_login: { address: unlimited, account: unlimited },
  };
  await writeFile(file, JSON.stringify(configuration));
  const command = ['synapse/bin/python', '-m', 'synapse.app.homeserver', '--config-path', file];
  const log = await withServer(command, { url: `${base}/health` }, work);
  const errors = log.filter((line) => / - (ERROR|CRITICAL) - |^psycopg2\./.test(line));
  show('errors', [...new Set(errors.map((line) => line.replace(/^[\d :,-]+/, '')))]);
}

const api = `${base}/_matrix/client/v3`;
const anybody = clientOf(api);
const idOf = (name) => `@${name}:localhost`;
const register = (username, status) =>
  anybody('POST', '/register', { username, password, auth: { type: 'm.login.dummy' } }, status);

async function logIn(user, at = api) {
  const identifier = { type: 'm.id.user', user };
  const { access_token: token } = await anybody('POST', '/login', {
    type: 'm.login.password',
    identifier,
    password,
  });
  return clientOf(at, `Bearer ${token}`);
}

let sent = 0;
const send = (client, room, content, type = 'm.room.message') =>
  client('PUT', `/rooms/${room}/send/${type}/${(sent += 1)}`, content);
const say = (client, room, body, more = {}) => send(client, room, { msgtype: 'm.text', body, ...more });
const bodies = (events) =>
  events.filter(({ type }) => type === 'm.room.message').map(({ content }) => content.body);

async function search(client, term) {
  const request = { search_categories: { room_events: { search_term: term, order_by: 'recent' } } };
  const { results } = (await client('POST', '/search', request)).search_categories.room_events;
  show(`search for ${term}`, bodies(results.map(({ result }) => result)));
}

let room;

async function talk() {
  const script = 'synapse/bin/register_new_matrix_user';
  await writeFile(join(directory, 'password'), password);
  // Meanwhile the log of the server must be read, or it stops.
  await promisify(execFile)(script, [
    '-c',
    file,
    '-u',
    'admin',
    '--password-file',
    join(directory, 'password'),
    '--admin',
    base,
  ]);
  const admin = await logIn('admin', `${base}/_synapse/admin`);
  // They create many of the indexes, and validate constraints.
  const isComplete = async () => {
    const { enabled, current_updates: running } = await admin('GET', '/v1/background_updates/status');
    if (!enabled) throw new Error('the background updates have stopped');
    return Object.keys(running).length === 0;
  };
  let quiet = 0;
  await until(
    'the background updates',
    async () => (quiet = (await isComplete()) ? quiet + 1 : 0) > 15,
    300_000,
  );

  for (const name of ['alice', 'bob']) await register(name);
  show('the same user', (await register('alice', 4)).errcode);
  const [alice, bob] = [await logIn('alice'), await logIn('bob')];
  await bob('PUT', `/profile/${idOf('bob')}/displayname`, { displayname: 'Bob Bär' });
  const wish = { name: 'Kitchen', room_alias_name: 'kitchen', visibility: 'public' };
  ({ room_id: room } = await alice('POST', '/createRoom', wish));
  show('the same alias', (await bob('POST', '/createRoom', wish, 4)).errcode);
  await bob('POST', `/join/${encodeURIComponent('#kitchen:localhost')}`, {});
  const { next_batch: since } = await bob('GET', '/sync');

  const { event_id: question } = await say(alice, room, 'Who feeds the cats?');
  const { event_id: mistake } = await say(bob, room, 'The dogs do');
  await say(bob, room, 'I feed the cat', { 'm.relates_to': { rel_type: 'm.thread', event_id: question } });
  await send(
    bob,
    room,
    { 'm.relates_to': { rel_type: 'm.annotation', event_id: question, key: '👍' } },
    'm.reaction',
  );
  await bob('PUT', `/rooms/${room}/redact/${mistake}/1`, {});
  await bob('POST', `/rooms/${room}/receipt/m.read/${question}`, {});
  show('sync', bodies((await bob('GET', `/sync?since=${since}`)).rooms.join[room].timeline.events));
  await Promise.all(Array.from({ length: 20 }, (_, n) => say(n % 2 === 0 ? alice : bob, room, 'noise')));
  for (const term of ['cat', 'dogs']) await search(alice, term);

  await alice('PUT', `/user/${idOf('alice')}/account_data/org.example.colour`, { colour: 'green' });
  await alice('PUT', '/pushrules/global/content/cats', { pattern: 'cats', actions: ['notify'] });
  const keys = { one_time_keys: { 'curve25519:a': 'first', 'curve25519:b': 'second' } };
  show('keys', await alice('POST', '/keys/upload', keys));
  const { device_id: device } = await alice('GET', '/account/whoami');
  const claimed = await bob('POST', '/keys/claim', {
    one_time_keys: { [idOf('alice')]: { [device]: 'curve25519' } },
  });
  show('claimed', Object.keys(claimed.one_time_keys[idOf('alice')][device]).length);
  await bob('PUT', '/sendToDevice/org.example.ping/1', { messages: { [idOf('alice')]: { '*': { n: 1 } } } });
  show('to the device', (await alice('GET', '/sync')).to_device.events);
}

async function comeBack() {
  const [alice, bob] = [await logIn('alice'), await logIn('bob')];
  await say(bob, room, 'The cats are fed');
  const { chunk } = await alice('GET', `/rooms/${room}/messages?dir=b&limit=100`);
  show('history', [bodies(chunk).length, bodies(chunk)[0]]);
  await search(bob, 'cats');
  const people = async () =>
    (await alice('POST', '/user_directory/search', { search_term: 'bär' })).results[0];
  show('people', (await until('the directory', people)).user_id);
  show(
    'rooms',
    (await bob('GET', '/publicRooms')).chunk.map(({ name }) => name),
  );
  show('colour', await alice('GET', `/user/${idOf('alice')}/account_data/org.example.colour`));
  await bob('POST', `/rooms/${room}/leave`, {});
  show('members', Object.keys((await alice('GET', `/rooms/${room}/joined_members`)).joined));
  const admin = await logIn('admin', `${base}/_synapse/admin`);
  show('purged', (await admin('DELETE', `/v1/rooms/${room}`, { purge: true })).kicked_users);
  await admin('POST', `/v1/deactivate/${idOf('bob')}`, { erase: true });
  show(
    'users',
    (await admin('GET', '/v2/users')).users.map(({ name }) => name),
  );
}

try {
  await withSynapse(urls[0], talk);
  await withSynapse(urls[1], comeBack);
} finally {
  await rm(directory, { recursive: true });
}
