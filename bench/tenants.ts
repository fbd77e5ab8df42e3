import { figureOf, ratioToPeer, resultOf, type Part } from './distributed/part.ts';
import { createCluster, shardCount, withServers, type Servers } from './distributed/servers.ts';
import type { Schema } from './distributed/subject.ts';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { medians } from './support/statistics.ts';
import type { Figures } from './support/targets.ts';
import { partitions, rowsOfTenant } from './tenants/application.ts';
import { measureGlobalKey } from './tenants/global-key.ts';
import { works, type Size, type Work } from './tenants/work.ts';

/** An application with many tenants on distributed tables with every default, beside PostgreSQL and the server of `--peer`. */
const computeNodes = 2;
const sizes = { full: { tenants: 200, repetitions: 200 }, quick: { tenants: 4, repetitions: 10 } } as const;
const moreShards = { full: [4, 8], quick: [3] } as const;
/** Of each of these shards, whose tables stay small. */
const cacheMegabytes = 64;
const mostForGlobalKey = 2;

export const benchTenants = ({ peer, quick, rounds = quick ? 1 : 3 }: BenchOptions): Promise<Result> =>
  withServers(
    peer,
    async (servers) => {
      const extent = quick ? 'quick' : 'full';
      const size = sizes[extent];
      const seen: Figures[] = [];
      while (seen.length < rounds) seen.push(await measureRound(servers, size, seen.length));
      const parts = works.map((work) => partOf(servers, work, medians(seen)));
      for (const shards of [shardCount, ...moreShards[extent]])
        parts.push(await globalKeyPart(servers, shards, rounds, size));
      return {
        ...resultOf('tenants', servers, parts),
        headline: headlineOf(servers, medians(seen)),
        method:
          `${roundsOf(rounds)}; ${shown(size.tenants * rowsOfTenant)} rows of ${shown(size.tenants)} tenants ` +
          `in ${String(partitions)} partitions.`,
      };
    },
    computeNodes,
  );

function headlineOf({ kluster, peer }: Servers, figures: Figures): string {
  const of = (title: string): string =>
    peer === undefined
      ? `${shown(figures[figureOf(title, kluster.name)])} ms`
      : `${shown(figures[ratioToPeer(title)])} times`;
  return (
    `without the distribution column, a lookup takes ${of('a row by an index, without the tenant')}` +
    (peer === undefined ? '' : ` as long as on ${peer.title}`) +
    `; a cascade ${of('delete a tenant by cascade')}, and a new column ${of('add a column')}`
  );
}

async function measureRound({ all, kluster, peer }: Servers, size: Size, round: number): Promise<Figures> {
  const schemas: Schema[] = [];
  for (const subject of all) schemas.push(await subject.createSchema(`tenants_${String(round)}`));
  const figures: Record<string, number> = {};
  for (const schema of schemas)
    await schema.withSession(async (session) => {
      for (const { title, run } of works) {
        const name = figureOf(title, schema.subject.name);
        figures[name] = await run(session, size, schema.subject);
        console.error(`${name}: ${shown(figures[name])} ms`);
      }
    });
  if (peer !== undefined)
    for (const { title } of works)
      figures[ratioToPeer(title)] =
        (figures[figureOf(title, kluster.name)] ?? Number.NaN) /
        (figures[figureOf(title, peer.name)] ?? Number.NaN);
  return figures;
}

function partOf({ kluster, peer }: Servers, { title, atMost }: Work, all: Figures): Part {
  const ratio = all[ratioToPeer(title)];
  return {
    work: `${title}, ms`,
    cell: (subject) =>
      shown(all[figureOf(title, subject.name)]) +
      (subject === kluster && ratio !== undefined ? ` (${shown(ratio)})` : ''),
    target: atMost === undefined ? '' : `≤ ${String(atMost)} × Citus`,
    method: '',
    figures: Object.fromEntries(Object.entries(all).filter(([name]) => name.startsWith(`${title}: `))),
    targets: atMost !== undefined && peer?.kind === 'citus' ? { [ratioToPeer(title)]: { atMost } } : {},
    faults: [],
  };
}

async function globalKeyPart(servers: Servers, shards: number, rounds: number, size: Size): Promise<Part> {
  const cluster =
    shards === shardCount
      ? servers.kluster
      : await createCluster(servers.installation, `${String(shards)} shards`, shards, {
          megabytes: cacheMegabytes,
          computeNodes,
        });
  const cost = await measureGlobalKey(cluster, rounds, size);
  const work = `insert with a global key ÷ without, ${String(shards)} shards`;
  return {
    work,
    cell: (subject) =>
      subject === servers.kluster
        ? `${shown(cost.with)} ÷ ${shown(cost.without)} (${shown(cost.ratio)})`
        : '',
    target: shards === shardCount ? `≤ ${String(mostForGlobalKey)}` : '',
    method: '',
    figures: { [work]: cost.ratio },
    targets: shards === shardCount ? { [work]: { atMost: mostForGlobalKey } } : {},
    faults: [],
  };
}
