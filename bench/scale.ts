import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { metadataDatabaseName } from '../src/control/catalog/database/database.ts';
import { ManagerClient } from '../src/base/client/manager.ts';
import { withMysql } from '../src/base/engines/mysql/session/connection.ts';
import { identityOf, type ProcessIdentity } from '../src/base/system/process-identity.ts';
import { numberOf, textOf, type SqlSession, type SqlAddress } from '../src/base/engines/sql.ts';
import { ensureHome, homeAt, type Home } from '../src/control/manager/home.ts';
import { managerUrl, writeHomeConfig, type HomeConfig } from '../src/control/manager/home-config.ts';
import { readLiveProcess } from '../src/control/manager/process-file.ts';
import { catalogKey, installationSecret, readMetadataCredentials } from '../src/control/manager/secrets.ts';
import { usageOf, type Usage } from './idle/process-usage.ts';
import type { BenchOptions } from './options.ts';
import { shown, type Result } from './page/result.ts';
import { withComputeLoad } from './scale/compute-load.ts';
import { addHistory, addStorage, countBackups, makeBackupsDue } from './scale/daily-jobs.ts';
import { fillCatalog } from './scale/fill-catalog.ts';
import { Layout, type NodePlace } from './scale/layout.ts';
import { diagnosedAfter, readManagerLog, unhealthyShards } from './scale/manager-log.ts';
import type { SimulatorCounts, SimulatorOrder } from './scale/protocol.ts';
import { startKluster } from './support/kluster-program.ts';
import { shareTemplates } from './support/shared-templates.ts';
import { median, rounded } from './support/statistics.ts';
import { latenessBetween, readWatchFigures, type WatchFigures } from './scale/watch-figures.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * The cost of one manager that monitors many machines with healthy nodes, and how soon it detects a failed
 * one. Manager and metadata server are real; one process simulates the agents and database servers.
 */
const defaultAgents = 300;
const quickAgents = 50;
const windowSeconds = 120;
const quickWindowSeconds = 5;
/** In seconds; until the manager has found the backups. The first checks of their archives get the same time again. */
const settleSeconds = 75;
const quickSettleSeconds = 3;
const settleDeadlineMs = 180_000;
const exits = 5;
const quickExits = 3;
const betweenExitsMs = 1000;
const diagnosisDeadlineMs = 10_000;
const hostaddr = '127.0.24.61';
/** The targets: one core, 600 MiB, no late checks. */
const target = { cpuPercent: 100, rssMib: 600, overdue: 0, p95Ms: 1000 };
/** In ms; as often as Prometheus asks, because each answer reads the whole catalog. */
const overdueSampleMs = 15_000;

interface Subjects {
  readonly home: Home;
  /** URL of the manager. */
  readonly url: string;
  readonly manager: ProcessIdentity;
  readonly metadata: ProcessIdentity;
  readonly simulator: ChildProcess;
  readonly layout: Layout;
}

interface Reading {
  readonly at: number;
  readonly manager: Usage;
  readonly metadata: Usage;
  readonly simulatorCpuSeconds: number;
  readonly questions: number;
  readonly counts: SimulatorCounts;
  readonly watches: WatchFigures;
}

/**
 * In ms, since the end of a node: until the manager has checked it, and until it has diagnosed the failure.
 */
interface ExitTimes {
  readonly asked: number | undefined;
  readonly diagnosed: number | undefined;
}

export async function benchScale(options: BenchOptions): Promise<Result> {
  const layout = new Layout(options.agents ?? (options.quick ? quickAgents : defaultAgents));
  return withWorkspace([hostaddr], async (directory) => {
    const home = homeAt(join(directory, 'home'));
    const started = await startManager(home);

    const simulator = fork(join(import.meta.dirname, 'scale', 'simulator.js'), {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      // Linux may divide the processors among sessions, and the manager and its metadata server have their own.
      detached: true,
    });
    try {
      const subjects = { home, ...started, simulator, layout };
      await listen(subjects);
      await onMetadata(home, async (session) => {
        const key = await catalogKey(home);
        await addStorage(session, key, home.backupDirectory);
        await fillCatalog(session, layout, key);
      });
      const firstRound = await settle(subjects);
      await onMetadata(home, (session) => addHistory(session, started.url));
      const findings = {
        firstRound,
        ...(await withComputeLoad(layout, await metadataAddress(home), () => observe(subjects, options))),
      };
      report(layout, findings);
      const { warnings } = await readManagerLog(home.managerLog);
      for (const [text, count] of warnings) console.error(`manager warned ${String(count)} times: ${text}`);
      return resultOf(layout, findings);
    } finally {
      await end(simulator);
    }
  });
}

async function observe(subjects: Subjects, { quick }: BenchOptions): Promise<Omit<Findings, 'firstRound'>> {
  const { home, layout } = subjects;
  const seconds = quick ? quickWindowSeconds : windowSeconds;
  const settleMs = (quick ? quickSettleSeconds : settleSeconds) * 1000;
  await sleep(settleMs);
  await untilInTime(subjects.url, performance.now() + settleMs);
  await onMetadata(home, (session) => makeBackupsDue(session, layout.clusters, seconds));
  const steady = await measure(subjects, () => sleep(seconds * 1000));
  const backups = await onMetadata(home, countBackups);
  const unhealthy = unhealthyShards(await readManagerLog(home.managerLog));
  const times: ExitTimes[] = [];
  const disturbed = await measure(subjects, async () => {
    times.push(...(await exitSome(subjects, quick ? quickExits : exits)));
  });
  // The manager would have done other work than with real servers.
  if (disturbed.unknownStatements.length > 0)
    throw new Error(`the simulated servers do not know: ${disturbed.unknownStatements.join('; ')}`);
  return { steady, backups, disturbed, unhealthy, exits: times };
}

async function startManager(home: Home): Promise<Pick<Subjects, 'url' | 'manager' | 'metadata'>> {
  await ensureHome(home);
  await shareTemplates(home);
  const config: HomeConfig = { bind: hostaddr, port: 35_001, agentPort: 35_002, hostaddr, tokens: [] };
  await writeHomeConfig(home, config);
  const url = managerUrl(config);
  await startKluster(['manager', '--home', home.directory], {
    healthUrl: `${url}/healthz`,
    logFile: home.managerLog,
  });
  const { metadata } = await new ManagerClient({ url }).status();
  const manager = await readLiveProcess(home.managerPidFile);
  const server = identityOf(metadata.nodes[0]?.pid ?? 0);
  if (manager === undefined || server === undefined || server === null)
    throw new Error('the manager has not started');
  return { url, manager, metadata: server };
}

/** Simulated servers use the certificate of the real one, so that TLS costs the same. */
async function listen({ home, simulator, layout }: Subjects): Promise<void> {
  const files = await onMetadata(home, async (session) => {
    const [row = {}] = await session.rows('SELECT @@ssl_cert AS certificate, @@ssl_key AS private_key');
    return [textOf(row, 'certificate'), textOf(row, 'private_key')];
  });
  const [certificate, key] = await Promise.all(files.map((file) => readFile(file, 'utf8')));
  if (certificate === undefined || key === undefined)
    throw new Error('the metadata server has no certificate');
  const secret = await installationSecret(home);
  const storage = home.backupDirectory;
  await tell(simulator, { kind: 'listen', agents: layout.agents, secret, storage, certificate, key });
}

async function end(simulator: ChildProcess): Promise<void> {
  if (simulator.exitCode !== null || simulator.signalCode !== null) return;
  const ended = once(simulator, 'exit');
  if (simulator.connected) simulator.disconnect();
  await ended;
}

async function tell(simulator: ChildProcess, order: SimulatorOrder): Promise<SimulatorCounts> {
  const stop = new AbortController();
  const reply = once(simulator, 'message', { signal: stop.signal });
  const ended = once(simulator, 'exit', { signal: stop.signal }).then(() => {
    throw new Error('the process of the simulated machines has ended');
  });
  try {
    simulator.send(order);
    const [counts] = (await Promise.race([reply, ended])) as [SimulatorCounts];
    return counts;
  } finally {
    stop.abort();
    await Promise.allSettled([reply, ended]);
  }
}

async function onMetadata<T>(home: Home, work: (session: SqlSession) => Promise<T>): Promise<T> {
  return withMysql(await metadataAddress(home), new AbortController().signal, work);
}

async function metadataAddress(home: Home): Promise<SqlAddress> {
  const credentials = await readMetadataCredentials(home);
  const [at] = credentials?.nodes ?? [];
  if (credentials === undefined || at === undefined) throw new Error('the metadata server is not known');
  const { user, password } = credentials;
  return { ...at, user, password, database: metadataDatabaseName };
}

/** @returns seconds until every agent is connected and every shard was checked, or until the deadline */
async function settle({ simulator, layout, url }: Subjects): Promise<number> {
  const start = performance.now();
  const deadline = start + settleDeadlineMs;
  for (;;) {
    const { streams } = await tell(simulator, { kind: 'count' });
    if (streams === layout.agents) break;
    if (performance.now() > deadline) throw new Error(`only ${String(streams)} agents are listened to`);
    await sleep(200);
  }
  // New objects are found within five seconds.
  await sleep(5000);
  await untilInTime(url, deadline);
  return rounded((performance.now() - start) / 1000, 1);
}

async function untilInTime(url: string, deadline: number): Promise<void> {
  while ((await readWatchFigures(url)).overdue > 0 && performance.now() < deadline)
    await sleep(overdueSampleMs);
}

async function read({ home, url, manager, metadata, simulator }: Subjects): Promise<Reading> {
  const [of, server] = await Promise.all([usageOf(manager, [metadata]), usageOf(metadata, [])]);
  const identity = identityOf(simulator.pid ?? 0);
  if (identity === undefined || identity === null) throw new Error('the simulator has ended');
  const questions = await onMetadata(home, async (session) => {
    const [row] = await session.rows(
      "SELECT VARIABLE_VALUE AS value FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Questions'",
    );
    return row === undefined ? 0 : numberOf(row, 'value');
  });
  const counts = await tell(simulator, { kind: 'count' });
  const { cpuSeconds } = await usageOf(identity, []);
  return {
    at: performance.now(),
    manager: of,
    metadata: server,
    simulatorCpuSeconds: cpuSeconds,
    questions,
    counts,
    watches: await readWatchFigures(url),
  };
}

async function measure(subjects: Subjects, during: () => Promise<unknown>) {
  const before = await read(subjects);
  const overdue = await highestOverdue(subjects.url, during());
  const after = await read(subjects);
  const seconds = (after.at - before.at) / 1000;
  const perSecond = (value: (reading: Reading) => number): number => (value(after) - value(before)) / seconds;
  return {
    seconds: rounded(seconds, 1),
    managerCpuPercent: rounded(100 * perSecond(({ manager }) => manager.cpuSeconds), 1),
    managerRssMib: rounded(after.manager.residentKib / 1024, 0),
    metadataCpuPercent: rounded(100 * perSecond(({ metadata }) => metadata.cpuSeconds), 1),
    catalogQueriesPerSecond: rounded(
      perSecond(({ questions }) => questions),
      0,
    ),
    loginsPerSecond: rounded(
      perSecond(({ counts }) => counts.logins),
      0,
    ),
    nodeStatementsPerSecond: rounded(
      perSecond(({ counts }) => counts.statements),
      0,
    ),
    highestOverdue: overdue,
    routine: latenessBetween(before.watches, after.watches, 'routine'),
    urgent: latenessBetween(before.watches, after.watches, 'urgent'),
    simulatorCpuPercent: rounded(100 * perSecond((reading) => reading.simulatorCpuSeconds), 1),
    agentsListenedTo: after.counts.streams,
    unknownStatements: after.counts.unknown,
    loadAverage: rounded(loadavg()[0] ?? 0, 1),
  };
}

/** The highest number of overdue checks at one moment during `during`. */
async function highestOverdue(url: string, during: Promise<unknown>): Promise<number> {
  const done = new AbortController();
  const ended = during.finally(() => {
    done.abort();
  });
  let highest = 0;
  while (!done.signal.aborted) {
    highest = Math.max(highest, (await readWatchFigures(url)).overdue);
    await sleep(overdueSampleMs, undefined, { signal: done.signal }).catch(() => undefined);
  }
  await ended;
  return highest;
}

/** Ends several replicas in sequence and measures each. */
async function exitSome(subjects: Subjects, count: number): Promise<readonly ExitTimes[]> {
  const times: ExitTimes[] = [];
  for (const place of subjects.layout.someReplicas(count)) {
    const { at } = await tell(subjects.simulator, { kind: 'exit', node: place.node });
    const diagnosed = await diagnosis(subjects.home, place, at);
    const { askedAfterMs } = await tell(subjects.simulator, { kind: 'count' });
    times.push({ asked: askedAfterMs ?? undefined, diagnosed });
    await tell(subjects.simulator, { kind: 'return', node: place.node });
    await sleep(betweenExitsMs);
  }
  return times;
}

async function diagnosis(home: Home, place: NodePlace, since: number): Promise<number | undefined> {
  const deadline = performance.now() + diagnosisDeadlineMs;
  while (performance.now() < deadline) {
    await sleep(betweenExitsMs);
    const after = diagnosedAfter(await readManagerLog(home.managerLog), place, since);
    if (after !== undefined) return after;
  }
  return undefined;
}

type Measured = Awaited<ReturnType<typeof measure>>;

interface Findings {
  /** Seconds until a new manager has checked everything. */
  readonly firstRound: number;
  readonly steady: Measured;
  /** Scheduled backups that have ended in the steady period. */
  readonly backups: number;
  readonly disturbed: Measured;
  /** Number of shards that were not healthy for the manager at the end of the steady period. */
  readonly unhealthy: number;
  readonly exits: readonly ExitTimes[];
}

function summary(times: readonly (number | undefined)[]) {
  const known = times.filter((time) => time !== undefined);
  return {
    exits: times.length,
    seen: known.length,
    medianMs: median(known),
    highestMs: known.length === 0 ? Number.NaN : Math.max(...known),
  };
}

/** The missed targets, for messages. */
function missed({ steady, unhealthy, exits: times }: Findings): readonly string[] {
  const { managerCpuPercent: cpu, managerRssMib: rss, highestOverdue: overdue, routine } = steady;
  return [
    cpu < target.cpuPercent ? '' : `${String(cpu)} % of a core`,
    rss < target.rssMib ? '' : `${String(rss)} MiB`,
    overdue <= target.overdue ? '' : `${String(overdue)} checks overdue at one moment`,
    routine.p95AtMostMs <= target.p95Ms ? '' : `checks late by ${String(routine.p95AtMostMs)} ms (p95)`,
    unhealthy === 0 ? '' : `${String(unhealthy)} shards wrongly not thought healthy`,
    times.every(({ diagnosed }) => diagnosed !== undefined) ? '' : 'an exit was not diagnosed',
  ].filter((text) => text !== '');
}

function report(layout: Layout, findings: Findings): void {
  const { agents, nodes, shards } = layout;
  const { firstRound, steady, disturbed, unhealthy, exits: times } = findings;
  const exitTo = {
    check: summary(times.map(({ asked }) => asked)),
    diagnosis: summary(times.map(({ diagnosed }) => diagnosed)),
  };
  const misses = missed(findings);
  console.log(
    `${String(agents)} agents, ${String(nodes)} nodes in ${String(shards)} shards; cpu: percent of one core.\n` +
      'Real: manager, metadata server, signatures, event streams, TLS, logins and statements of every check. Simulated in one\n' +
      'process: agents, and database servers with answers that never change. Not simulated: applications, tests of backups.',
  );
  const flat = ({ routine, urgent, ...figures }: Measured) => ({
    ...figures,
    routineChecks: routine.checks,
    routineLateP95AtMostMs: routine.p95AtMostMs,
    urgentChecks: urgent.checks,
    urgentLateP95AtMostMs: urgent.p95AtMostMs,
  });
  console.table({ steady: flat(steady), 'while nodes exit': flat(disturbed) });
  console.log(`every shard looked at for the first time after ${String(firstRound)} s`);
  console.log(`shards not thought healthy in the steady window: ${String(unhealthy)}`);
  console.table({ 'from exit to check': exitTo.check, 'from exit to diagnosis': exitTo.diagnosis });
  console.log(misses.length === 0 ? 'the target is met' : `the target is missed: ${misses.join(', ')}`);
  console.log(
    JSON.stringify({
      bench: 'scale',
      clusters: layout.clusters,
      backups: findings.backups,
      agents,
      nodes,
      shards,
      firstRound,
      steady,
      disturbed,
      unhealthy,
      exitTo,
      target: { met: misses.length === 0, misses },
    }),
  );
}

function resultOf(
  { agents, nodes, clusters }: Layout,
  { steady, backups, unhealthy, exits: times }: Findings,
): Result {
  const { seen, highestMs } = summary(times.map(({ diagnosed }) => diagnosed));
  const [cpu, memory] = [shown(steady.managerCpuPercent), shown(steady.managerRssMib)];
  const keepsUp = steady.highestOverdue === 0 && unhealthy === 0 && seen === times.length;
  return {
    table: [
      ['what', 'measured'],
      ['manager, % of a core', cpu],
      ['manager, MiB', memory],
      ['metadata server, % of a core', shown(steady.metadataCpuPercent)],
      ['its statements a second', shown(steady.catalogQueriesPerSecond)],
      ['backups that have ended', shown(backups)],
      ['overdue checks at one moment', shown(steady.highestOverdue)],
      ['shards wrongly not healthy', shown(unhealthy)],
      [
        'exit of a node to its diagnosis, highest, ms',
        seen === times.length ? shown(highestMs) : `over ${shown(diagnosisDeadlineMs)}`,
      ],
    ],
    method: `${shown(clusters)} clusters with ${shown(nodes)} storage nodes on ${shown(agents)} machines, for ${shown(Math.round(steady.seconds))} s.`,
    headline: `${shown(clusters)} simulated clusters take ${cpu} % of a core and ${memory} MiB; checks are ${keepsUp ? 'in time' : 'late'}`,
  };
}
