import type { EventDirectory } from '../http/event-directory.ts';
import type { JobDirectory } from '../jobs/directory.ts';
import type { Services } from '../jobs/services.ts';
import { pastTopology } from './events/past-topology.ts';
import type { LeaderElector } from './leader-elector.ts';

/** The services of the newest term. After its end they can only read. */
export function newestServices(elector: LeaderElector): Services & Record<keyof Services, unknown> {
  const newest = (): Services => elector.term.services;
  return {
    get catalog() {
      return newest().catalog;
    },
    get agents() {
      return newest().agents;
    },
    get logger() {
      return newest().logger;
    },
    get installationSecret() {
      return newest().installationSecret;
    },
    get machineSecret() {
      return newest().machineSecret;
    },
    get applicationPassword() {
      return newest().applicationPassword;
    },
    get readableTokens() {
      return newest().readableTokens;
    },
    get liveness() {
      return newest().liveness;
    },
    get shards() {
      return newest().shards;
    },
    get metadata() {
      return newest().metadata;
    },
    get jobs() {
      return newest().jobs;
    },
    get leftovers() {
      return newest().leftovers;
    },
    get managers() {
      return newest().managers;
    },
    get certificates() {
      return newest().certificates;
    },
    answerPeer: (...call) => newest().answerPeer(...call),
    get auditDays() {
      return newest().auditDays;
    },
    get targetsFile() {
      return newest().targetsFile;
    },
    get apiScheme() {
      return newest().apiScheme;
    },
  };
}

export function newestJobs(elector: LeaderElector): JobDirectory {
  return {
    submit: async (submission) => (await elector.term.openJobs()).submit(submission),
    preview: async (submission) => (await elector.term.openJobs()).preview(submission),
    get: (id) => elector.term.jobs.get(id),
    list: (query) => elector.term.jobs.list(query),
    cancel: async (id) => (await elector.term.openJobs()).cancel(id),
    retry: async (id, submittedBy) => (await elector.term.openJobs()).retry(id, submittedBy),
    events: (id, options) => elector.term.jobs.events(id, options),
    log: (id) => elector.term.jobs.log(id),
  };
}

export function newestEvents(elector: LeaderElector): EventDirectory {
  return {
    newest: (signal) => elector.term.events.newest(signal),
    follow: (after, signal) => elector.term.events.follow(after, signal),
    topology: (signal) => elector.term.topology(signal),
    topologyAt: (moment, signal) => pastTopology(elector.term.services.catalog, moment, signal),
    list: (filter, signal) => elector.term.events.list(filter, signal),
  };
}
