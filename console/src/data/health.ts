import { storageHealth } from '../../../src/base/core/health.ts';
import type {
  ClusterMapJson,
  Health,
  KnownNodeJson,
  StorageNodeMapJson,
  TroubleJson,
} from '../../../src/base/client/index.ts';
import { noForm, plainText } from '../../../src/base/core/titles/plain-words.ts';
import type { Words } from '../words/en.ts';
import type { Tone } from './tone.ts';

/** The manager judges the health of everything; the console only shows it. */
const tones: Readonly<Record<Health, Tone>> = {
  healthy: 'good',
  incomplete: 'info',
  stopped: 'idle',
  checking: 'idle',
  degraded: 'warn',
  down: 'bad',
};

export const toneOf = (health: Health): Tone => tones[health];

export const storageTone = (node: StorageNodeMapJson): Tone => tones[storageHealth(node)];

export function stateText(state: string, words: Words): string {
  const known: Readonly<Record<string, string>> = words.shardStates;
  return known[state] ?? state.replaceAll('_', ' ');
}

export function statusText(status: string, words: Words): string {
  const known: Readonly<Record<string, string>> = words.status;
  return known[status] ?? status;
}

export function serverText(
  { status, answers, pid }: Pick<KnownNodeJson, 'status' | 'answers' | 'pid'>,
  words: Words,
): string {
  if (answers === true) return words.status.unsupervised;
  return status === 'inactive' && pid !== null ? words.status.not_serving : statusText(status, words);
}

export const conditionText = (node: StorageNodeMapJson, words: Words): string =>
  node.condition === 'away' ? serverText(node, words) : words.conditions[node.condition];

/** A reason of the manager, which is in English, as a sentence. */
export const reasonText = (reason: string): string =>
  plainText(reason, noForm, 'en').replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase());

/** A cluster counts as down as soon as one way into it is. */
export function clusterHealthText({ health, troubles, counts }: ClusterMapJson, words: Words): string {
  const down = troubles.filter((trouble) => trouble.health === 'down').map(({ state }) => state);
  const hasWayIn = down.filter((state) => state === 'compute_down').length < counts.comps;
  const isPartial =
    health === 'down' && hasWayIn && down.every((state) => /^(compute|proxy)_down$/.test(state));
  return isPartial ? words.health.partial : words.health[health];
}

/** Nothing for a cluster that is in no pair. */
export function pairRoleText({ pair }: ClusterMapJson, { standby }: Words): readonly string[] {
  if (pair === undefined) return [];
  return [pair.state === 'deposed' ? standby.former : standby.roles[pair.role]];
}

export function troubleText({ where, state, reason }: TroubleJson, words: Words): string {
  const { overview, standby } = words;
  if (where === 'pair') {
    const known: Readonly<Record<string, string>> = standby.states;
    return words.event.shard(standby.title, known[state.replace('pair_', '')] ?? state, reasonText(reason));
  }
  switch (state) {
    case 'disk_low':
      return overview.full(where);
    case 'compute_down':
      return `${overview.compDown(where)} ${reasonText(reason)}`;
    case 'proxy_down':
      return overview.proxyDown(where);
    case 'failover_suspended':
      return `${where}: ${overview.suspended}`;
    default:
      return words.event.shard(where, stateText(state, words), reasonText(reason));
  }
}
