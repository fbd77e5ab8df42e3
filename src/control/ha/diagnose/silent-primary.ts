import { colonAddress } from '../../../base/core/model.ts';
import type { Diagnosis } from './diagnosis.ts';
import { freshReportMs, hasRoom } from '../observe/disk-report.ts';
import { hasContact } from '../observe/contact.ts';
import { whyIncomplete } from './incomplete-replicas.ts';
import { addresses, busyPrimary } from './shared-diagnoses.ts';
import type { NodeObservation, ShardObservation } from '../observe/shard-observation.ts';
import { answered } from '../observe/evidence.ts';

/** The state of the primary's process, as its agent reports it. */
type ProcessWord =
  /** The process has ended, or a new one does not accept connections yet. A new process starts read-only. */
  | 'ended'
  /** It runs, but does not answer its agent either. */
  | 'hangs'
  /** It answers its agent. */
  | 'serves'
  /** There is no contact with the agent. */
  | 'unheard';

interface Silence {
  /** Failed checks in a row. */
  readonly misses: number;
  readonly ms: number;
}

/** How long the primary must have been silent to the manager, by the state of its process. */
const neededSilence: Readonly<Record<ProcessWord, Silence>> = {
  ended: { misses: 1, ms: 0 },
  hangs: { misses: 1, ms: 0 },
  unheard: { misses: 2, ms: 1000 },
  serves: { misses: 3, ms: 8000 },
};

const words: Readonly<Record<ProcessWord, string>> = {
  ended: 'and its process has ended',
  hangs: 'nor does it answer its agent',
  serves: 'but it answers its agent',
  unheard: 'nor does its agent',
};

export function processWord({ agent }: NodeObservation): ProcessWord {
  if (agent === null || agent.silentMs > freshReportMs || agent.instance === null) return 'unheard';
  const { pid, state, health } = agent.instance;
  if (pid === null || state === 'starting') return 'ended';
  return health?.answers === false ? 'hangs' : 'serves';
}

/** Diagnoses a primary that does not answer the manager: wait for it, or replace it. */
export function silentPrimary(shard: ShardObservation, primary: NodeObservation): Diagnosis {
  const at = colonAddress(primary.node);
  if (primary.busy) return busyPrimary(primary);
  const word = processWord(primary);
  const silence = `the primary ${at} does not answer (${primary.failure ?? 'no reason known'}), ${words[word]}`;
  const wait = (why: string): Diagnosis => ({
    state: 'primary_unreachable',
    reason: `${silence}; ${why}`,
    action: null,
  });
  if (shard.haMode === 'no_rep')
    return wait(word === 'ended' ? 'its agent restarts it' : 'there is no replica that could take over');
  const replicas = shard.nodes.filter(({ node }) => node.id !== primary.node.id);
  const present = answered(replicas);
  // If a commit needs k acknowledgements, any n-k+1 of n replicas include one that acknowledged it.
  const counted = replicas.length + shard.stopped.length;
  const quorum = Math.max(1, counted - shard.acknowledgements + 1);
  if (shard.acknowledgements === 0) {
    return wait(
      'the shard is degraded: commits needed no acknowledgement, so only the primary certainly has all of them',
    );
  }
  if (present.length < quorum) {
    return wait(
      `${String(present.length)} of ${String(counted)} replicas answer, and ` +
        `${String(quorum)} are needed to prove that a new primary has every acknowledged transaction`,
    );
  }
  const incomplete = whyIncomplete(present, quorum);
  if (incomplete !== null)
    return wait(
      `${incomplete}. Start it. If it is lost for ever, see accept_lost_writes in docs/tasks/failures.md`,
    );
  const connected = present.filter((replica) => hasContact(replica.answer, primary.node));
  if (connected.length > 0) return wait(`${addresses(connected)} still has contact with it`);
  if (shard.noSwitchUntil !== null) {
    return wait(`automatic failover is suspended until ${shard.noSwitchUntil.toISOString()} (set_noswitch)`);
  }
  const hesitation = notYet(shard, primary, word);
  if (hesitation !== null) return wait(hesitation);
  return {
    state: 'primary_lost',
    reason: `${silence}; all replicas have lost contact with it: promoting one of ${addresses(present)}`,
    action: {
      kind: 'fail_over',
      node: primary.node,
      replicas: present.map(({ node }) => node),
      quorum,
      candidates: replicas
        .filter((replica) => replica.answer !== null && hasRoom(replica))
        .map(({ node }) => node),
    },
  };
}

/** Why the primary is not replaced yet; null if it is time. */
function notYet(shard: ShardObservation, primary: NodeObservation, word: ProcessWord): string | null {
  const { fastPerHour, cautiousMs } = shard.failoverPolicy;
  const { misses, ms } = neededSilence[word];
  const restless = shard.recentFailovers >= fastPerHour;
  const needed = restless ? Math.max(ms, cautiousMs) : ms;
  if (primary.misses >= misses && primary.silentMs >= needed) return null;
  const passed = `it has been silent for ${String(Math.round(primary.silentMs))} ms; a replica takes over after ${String(needed)} ms`;
  if (!restless) return passed;
  return (
    `${passed} instead of at once, because the shard has failed over ` +
    `${String(shard.recentFailovers)} times within an hour`
  );
}
