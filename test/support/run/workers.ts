import { availableParallelism } from 'node:os';

/** For the servers and the files of one test file. */
export const bytesOfWorker = 6 * 1024 ** 3;
/** Each worker has a block of ports (`portRange`), and there is no room for more. */
const mostWorkers = 6;

/** How many files run at once. With more than one for each core, servers miss the deadlines of health checks and jobs. */
export const workers = Math.max(
  2,
  Math.min(availableParallelism(), Math.floor(process.availableMemory() / bytesOfWorker), mostWorkers),
);

/** Set by `npm run test:all`, which starts a vitest for each file. */
export const workerVariable = 'KLUSTER_TEST_WORKER';

/** The number of this worker, from 1; 0 outside of vitest. */
export const worker = Number(process.env[workerVariable] ?? process.env['VITEST_POOL_ID'] ?? '0');
