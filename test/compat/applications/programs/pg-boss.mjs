import { PgBoss } from 'pg-boss';
import { show, until, urls } from './support.mjs';

/** Two instances, one on each address in DATABASES, create the schema at the same time and share its queues. */

const bosses = urls.map(
  (connectionString) => new PgBoss({ connectionString, cronMonitorIntervalSeconds: 1 }),
);
for (const boss of bosses) boss.on('error', (error) => show('error', error.message));
await Promise.all(bosses.map((boss) => boss.start()));
const [first, second] = bosses;
const polling = { pollingIntervalSeconds: 0.5 };
const stateOf = async (queue, id) => (await second.getJobById(queue, id))?.state;

await first.createQueue('mail', { partition: true });
const done = [];
await first.insert(
  'mail',
  Array.from({ length: 200 }, (_, n) => ({ data: { n } })),
);
for (const boss of bosses)
  await boss.work(
    'mail',
    { ...polling, batchSize: 30 },
    async (jobs) => void done.push(...jobs.map(({ data }) => data.n)),
  );
await until('the mails', () => done.length >= 200);
for (const boss of bosses) await boss.offWork('mail');
show('each job once', [done.length, new Set(done).size]);

await first.createQueue('ranked');
for (const priority of [1, 3, 2]) await first.send('ranked', { priority }, { priority });
await first.send('ranked', { priority: 9 }, { priority: 9, startAfter: 3600 });
const ranked = [];
for (let count = 0; count < 4; count += 1) ranked.push(...(await second.fetch('ranked')));
show(
  'by priority',
  ranked.map(({ data }) => data.priority),
);
await first.complete('ranked', ranked[0].id, { answer: 42 });
await first.cancel('ranked', ranked[1].id);
show('completed', (await second.getJobById('ranked', ranked[0].id)).output);
show('cancelled', await stateOf('ranked', ranked[1].id));
await first.resume('ranked', ranked[1].id);
show('resumed', await stateOf('ranked', ranked[1].id));
await first.deleteJob('ranked', ranked[2].id);
show('deleted', await second.getJobById('ranked', ranked[2].id));

// Partial unique indexes enforce the policies.
for (const partition of [false, true])
  for (const policy of ['short', 'singleton', 'stately', 'exclusive']) {
    const queue = `${policy}_${partition}`;
    await first.createQueue(queue, { policy, partition });
    const send = async (boss, singletonKey) => (await boss.send(queue, {}, { singletonKey })) !== null;
    const fetch = async (boss) => (await boss.fetch(queue)).length;
    const steps = [
      await send(first, 'a'),
      await send(second, 'a'),
      await fetch(first),
      await send(second, 'a'),
    ];
    show(queue, [...steps, await fetch(second), await send(first, 'b'.repeat(900))]);
  }

await first.createQueue('throttled');
const throttled = await Promise.all(
  [...bosses, ...bosses].map((boss) => boss.sendThrottled('throttled', {}, {}, 86_400, 'key')),
);
show('throttled', throttled.filter((id) => id !== null).length);

await first.createQueue('dead');
await first.createQueue('failing', { retryLimit: 2, retryDelay: 0, deadLetter: 'dead' });
const failing = await first.send('failing', { n: 7 });
let attempts = 0;
await second.work('failing', polling, async () => {
  attempts += 1;
  throw new Error('on purpose');
});
const dead = await until('the dead letter', async () => (await first.fetch('dead'))[0]);
show('retried', [attempts, await stateOf('failing', failing), dead.data]);

await first.createQueue('listener');
await first.subscribe('event', 'listener');
await second.publish('event', { said: 'hello' });
show('published', (await first.fetch('listener'))[0].data);

await first.createQueue('timed');
await first.schedule('timed', '* * * * *', { old: true });
await second.schedule('timed', '* * * * *', { old: false });
show(
  'scheduled',
  (await until('the schedule', async () => (await first.fetch('timed')).find(({ data }) => !data.old))).data,
);
await first.unschedule('timed');

await second.supervise();
await first.deleteQueue('mail');
await first.deleteAllJobs('ranked');
show(
  'queues',
  (await second.getQueues()).map(({ name }) => name).toSorted((one, other) => one.localeCompare(other)),
);
await Promise.all(bosses.map((boss) => boss.stop()));
