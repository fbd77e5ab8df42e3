import { setTimeout as sleep } from 'node:timers/promises';
import { Logger, makeWorkerUtils, run, runMigrations } from 'graphile-worker';
import { show, urls } from './support.mjs';

/** Workers on both addresses in DATABASES share a queue. They poll so seldom that only notifications start their jobs. */

const logger = new Logger(() => (level, message) => {
  if (level === 'error' && !message.includes('on purpose')) show('error', message);
});
const [first, second] = urls.map((connectionString) => ({ connectionString, logger }));

const done = [];
let running = 0;
let mostRunning = 0;
const taskList = {
  note: (payload) => void done.push(payload.n),
  serial: async (payload) => {
    running += 1;
    mostRunning = Math.max(mostRunning, running);
    await sleep(10);
    running -= 1;
    done.push(payload.n);
  },
  fail: (payload) => {
    done.push(payload.n);
    throw new Error('on purpose');
  },
};
const startWorker = (options) =>
  run({ ...options, taskList, concurrency: 3, pollInterval: 600_000, noHandleSignals: true });

async function take(count) {
  for (const deadline = performance.now() + 60_000; done.length < count && performance.now() < deadline;)
    await sleep(20);
  await sleep(300);
  return done.splice(0);
}

// PostgreSQL itself can refuse one of two concurrent CREATE SCHEMA IF NOT EXISTS.
const migrate = (options) =>
  runMigrations(options).catch((error) => {
    if (error.constraint !== 'pg_namespace_nspname_index') throw error;
    return runMigrations(options);
  });
await Promise.all([migrate(first), migrate(second)]);
const [utils, otherUtils] = [await makeWorkerUtils(first), await makeWorkerUtils(second)];
const query = (text) => otherUtils.withPgClient((client) => client.query(text));

const workers = [await startWorker(second)];
await sleep(1000);
await utils.addJob('note', { n: 1 });
show('woken by the other address', await take(1));

workers.push(await startWorker(first));
await sleep(1000);
await Promise.all(
  Array.from({ length: 200 }, (_, n) => (n % 2 === 0 ? utils : otherUtils).addJob('note', { n })),
);
const all = await take(200);
show('each job once', [all.length, new Set(all).size]);

await query(`SELECT graphile_worker.add_job('serial', json_build_object('n', n), queue_name => 'line', priority => n)
  FROM generate_series(1, 10) n`);
show('a named queue', [await take(10), mostRunning]);

await query(`BEGIN; SELECT graphile_worker.add_job('note', '{"n": -1}'); ROLLBACK`);
await utils.addJob('note', { n: 1 }, { jobKey: 'key', runAt: new Date(Date.now() + 3_600_000) });
await otherUtils.addJob('note', { n: 2 }, { jobKey: 'key' });
show('a replaced job', await take(1));

const { id } = await utils.addJob('fail', { n: 3 }, { maxAttempts: 1 });
show('a failing job', await take(1));
for (const worker of workers) await worker.stop();
show('left', (await query('SELECT task_identifier, attempts, last_error FROM graphile_worker.jobs')).rows);
show(
  'rescheduled',
  (await otherUtils.rescheduleJobs([id], { attempts: 0, priority: 5 })).map((job) => job.priority),
);
show('completed', (await utils.completeJobs([id])).length);
await utils.cleanup({ tasks: ['GC_JOB_QUEUES', 'GC_TASK_IDENTIFIERS', 'DELETE_PERMAFAILED_JOBS'] });
await Promise.all([utils.release(), otherUtils.release()]);
