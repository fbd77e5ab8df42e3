import type { FailureOnset } from '../../catalog/failovers.ts';
import type { FailoverCause } from '../../../base/core/api/topology-json.ts';
import { diskTrouble } from '../observe/disk-report.ts';
import type { NodeObservation, ShardObservation } from '../observe/shard-observation.ts';
import type { Diagnosis } from './diagnosis.ts';
import { processWord } from './silent-primary.ts';

/** In ms, on average, from the freeze of a server until its agent has missed two heartbeats and says so. */
const hangNoticedMs = 1150;
/** In ms; see `DiskReport`. */
const frozenDiskNoticedMs = 5000;
/** In ms; an exit that was longer before the first failed check is another one, or the agent's clock is wrong. */
const exitNoticedMs = 3000;

/** The cause, and for how many ms it has lasted. */
type Beginning = readonly [cause: FailoverCause, ms: number];

function silence(primary: NodeObservation, { silentMs, now }: { silentMs: number; now: number }): Beginning {
  switch (processWord(primary)) {
    case 'ended': {
      const exitMs = now - Date.parse(primary.agent?.instance?.lastExit?.at ?? '');
      return ['process_ended', exitMs > silentMs && exitMs < silentMs + exitNoticedMs ? exitMs : silentMs];
    }
    case 'hangs':
      return ['server_hangs', silentMs + hangNoticedMs];
    case 'unheard':
      return ['machine_silent', silentMs];
    case 'serves':
      return ['cut_off', silentMs];
  }
}

function beginning(shard: ShardObservation, { outageMs, now }: Clock): Beginning {
  const primary = shard.nodes.find(({ node }) => node.memberState === 'source');
  if (primary === undefined) return ['elected', outageMs];
  const disk = diskTrouble(primary);
  if (disk === 'full') return ['disk_full', shard.diskMs];
  if (disk !== null) return ['disk_fault', shard.diskMs + (disk === 'frozen' ? frozenDiskNoticedMs : 0)];
  const exitMs = now - Date.parse(primary.agent?.instance?.lastExit?.at ?? '');
  // A killed member is often back before its group has elected another primary.
  if (shard.haMode === 'mgr' && exitMs < outageMs + exitNoticedMs)
    return ['process_ended', Math.max(exitMs, outageMs)];
  if (primary.answer === null) return silence(primary, { silentMs: primary.silentMs, now });
  return shard.haMode === 'mgr' ? ['elected', outageMs] : ['isolated', shard.isolatedMs];
}

interface Clock {
  /** In ms since 1970. */
  readonly now: number;
  /** For how long the checks have found that the shard cannot commit. */
  readonly outageMs: number;
}

/** Why and since when a primary that is replaced now has not worked. For people; no decision depends on it. */
export function failureOnset(shard: ShardObservation, { reason }: Diagnosis, clock: Clock): FailureOnset {
  const [cause, ms] = beginning(shard, clock);
  return { cause, reason, failedAt: clock.now - Math.round(ms), detectedAt: clock.now };
}
