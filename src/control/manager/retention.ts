import type { Logger } from 'pino';
import type { Catalog } from '../catalog/catalog.ts';
import { forgetCommitMarks } from '../catalog/database/commit-marks.ts';
import { forgetEndedJobs } from '../catalog/jobs.ts';
import type { AgentClients } from '../../base/client/agent.ts';
import { withDeadline } from '../../base/core/abort.ts';
import { errorText, type KlusterError } from '../../base/core/errors/kluster-error.ts';
import { BinaryLogRoom } from '../ha/watch/binary-log-room.ts';
import { forgetDecisions } from '../ha/watch/forget-decisions.ts';
import { isStaleEpoch } from '../jobs/environment.ts';
import { startPeriodic, type Periodic } from '../../base/system/periodic.ts';
import type { HomeConfig } from './home-config.ts';

export interface RetentionOptions {
  readonly catalog: Catalog;
  readonly agents: AgentClients;
  readonly logger: Logger;
  readonly retention: HomeConfig['retention'] | undefined;
  /** Time between rounds; default one hour. */
  readonly intervalMs?: number;
  /** Called when the catalog reports that another manager leads. */
  onLostLeadership(error: KlusterError): void;
}

const defaultJobDays = 90;
const defaultDecisionDays = 7;
const eventDays = 30;
const alarmDays = 90;
const defaultIntervalMs = 3_600_000;
/** In ms; the first round waits until the work of the start is done. */
const firstRoundMs = 60_000;
/** In ms; short, because a busy shard writes several GB of binary logs a minute. */
const roomIntervalMs = 30_000;
const roundDeadlineMs = 600_000;
/** Per transaction. */
const jobsAtOnce = 100;
const marksAtOnce = 5000;
/** Pages per round; the next round continues, so that no long transaction delays other work. */
const jobPages = 50;
const decisionPages = 200;
const eventsAtOnce = 5000;
const eventPages = 100;

/**
 * Deletes old records from the catalog once an hour: see `retention` in `config.json`. Checks far more often
 * whether binary logs leave enough free space on the disks of the storage nodes.
 */
export class Retention {
  readonly #options: RetentionOptions;
  #loops: readonly Periodic[] = [];

  constructor(options: RetentionOptions) {
    this.#options = options;
  }

  start(): void {
    const { intervalMs = defaultIntervalMs } = this.#options;
    const room = new BinaryLogRoom(this.#options);
    this.#loops = [
      startPeriodic({
        intervalMs,
        firstMs: Math.min(firstRoundMs, intervalMs),
        work: (signal) => this.#round(signal),
      }),
      startPeriodic({
        intervalMs: roomIntervalMs,
        work: (signal) => this.#attempt('binary logs', signal, (bounded) => room.check(bounded)),
      }),
    ];
  }

  async stop(): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.stop()));
  }

  async #round(signal: AbortSignal): Promise<void> {
    await this.#attempt('ended jobs', signal, (bounded) => this.#forgetJobs(bounded));
    await this.#attempt('alarms', signal, (bounded) => this.#forgetAlarms(bounded));
    await this.#attempt('events', signal, (bounded) => this.#forgetEvents(bounded));
    await this.#attempt('marks of transactions', signal, (bounded) => this.#forgetMarks(bounded));
    await this.#attempt('decisions', signal, (bounded) => this.#forgetDecisions(bounded));
  }

  async #attempt(
    what: string,
    signal: AbortSignal,
    work: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    if (signal.aborted) return;
    try {
      await withDeadline(roundDeadlineMs, signal, work);
    } catch (error) {
      if (signal.aborted) return;
      if (isStaleEpoch(error)) this.#options.onLostLeadership(error);
      else this.#options.logger.warn({ reason: errorText(error) }, `old ${what} could not be deleted yet`);
    }
  }

  async #forgetJobs(signal: AbortSignal): Promise<void> {
    const { catalog, logger, retention } = this.#options;
    const days = retention?.jobDays ?? defaultJobDays;
    if (days === 0) return;
    let forgotten = 0;
    for (let page = 0; page < jobPages; page += 1) {
      const found = await catalog.database.write(
        (sql) => forgetEndedJobs(sql, { days, limit: jobsAtOnce }),
        signal,
      );
      forgotten += found;
      if (found < jobsAtOnce) break;
    }
    if (forgotten > 0) logger.info({ forgotten, days }, 'old jobs were deleted');
  }

  async #forgetAlarms(signal: AbortSignal): Promise<void> {
    const { database, alarms } = this.#options.catalog;
    await database.write((sql) => alarms.forget(sql, alarmDays), signal);
  }

  async #forgetEvents(signal: AbortSignal): Promise<void> {
    const { database, events, topologySnapshots } = this.#options.catalog;
    await database.write((sql) => topologySnapshots.forget(sql, eventDays), signal);
    for (let page = 0; page < eventPages; page += 1) {
      const limits = { days: eventDays, limit: eventsAtOnce };
      if ((await database.write((sql) => events.forget(sql, limits), signal)) < eventsAtOnce) return;
    }
  }

  async #forgetMarks(signal: AbortSignal): Promise<void> {
    const { database } = this.#options.catalog;
    for (let found = marksAtOnce; found === marksAtOnce;)
      found = await database.write((sql) => forgetCommitMarks(sql, marksAtOnce), signal);
  }

  async #forgetDecisions(signal: AbortSignal): Promise<void> {
    const { catalog, logger, retention } = this.#options;
    const days = retention?.decisionDays ?? defaultDecisionDays;
    if (days === 0) return;
    const clusters = await catalog.database.read((sql) => catalog.clusters.list(sql), signal);
    for (const cluster of clusters) {
      try {
        const limits = { days, pages: decisionPages };
        const forgotten = await forgetDecisions(catalog, cluster, limits, signal);
        if (forgotten > 0)
          logger.info(
            { cluster: cluster.id, forgotten, days },
            'old decisions about transactions were deleted',
          );
      } catch (error) {
        if (signal.aborted || isStaleEpoch(error)) throw error;
        // The cluster may be being created or deleted, or a shard may be down.
        logger.info(
          { cluster: cluster.id, reason: errorText(error) },
          'old decisions about transactions could not be deleted yet',
        );
      }
    }
  }
}
