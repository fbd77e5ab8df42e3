import Type, { type Static, type TSchema } from 'typebox';
import { colonAddress, type Cluster } from '../model.ts';
import { sideRoles, type Side } from './side.ts';

/** docs/tasks/standby.md explains them. */
export const pairConditions = [
  'creating',
  'following',
  'lagging',
  'copying',
  'stopped',
  'cut_off',
  'failing',
  'switching',
  'promoting',
  'alone',
  'deposed',
  'returning',
  'deleting',
] as const;
export type PairCondition = (typeof pairConditions)[number];

const orNull = <Schema extends TSchema>(schema: Schema, description: string) =>
  Type.Union([schema, Type.Null()], { description });

/** One cluster of a pair, in the answers of `list_rcr` and of the status. Times are in ISO 8601. */
export const PairStatus = Type.Object({
  rcr_id: Type.Integer(),
  cluster_id: Type.Integer(),
  cluster_name: Type.String({ description: 'the nick name, if it has one' }),
  role: Type.Enum(sideRoles),
  term: Type.Integer({ description: 'rises with each switch and each promotion' }),
  state: Type.Enum(pairConditions),
  reason: orNull(Type.String(), 'why the standby does not protect the primary'),
  accepts: Type.Enum(['writes', 'queries', 'nothing'], { description: 'from applications' }),
  peer: Type.Object({
    cluster_id: Type.Integer(),
    cluster_name: Type.String(),
    managers: Type.Array(Type.String(), { description: 'empty within one installation' }),
    answers: Type.Boolean(),
    answered_at: Type.String(),
  }),
  is_consistent: orNull(Type.Boolean(), 'whether the standby shows one moment of the primary'),
  received_until: orNull(Type.String(), 'the standby has all commits up to this time'),
  applied_until: orNull(Type.String(), 'queries on the standby see this time'),
  lag_seconds: orNull(Type.Number(), 'age of applied_until, with the delay'),
  exposed_seconds: orNull(Type.Number(), 'age of received_until: what the loss of the primary would cost'),
  is_estimated: Type.Boolean({ description: 'the figures are not fresh, and both ages are by this clock' }),
  delay_seconds: Type.Integer(),
  lag_limit_seconds: Type.Integer(),
  spool_bytes: orNull(Type.Number(), 'received, and not applied yet'),
});
export type PairStatus = Static<typeof PairStatus>;

export const PairList = Type.Object({ pairs: Type.Array(PairStatus) });

/** In ms. The sides greet each other every second, and store it every five. */
const freshMs = 15_000;

const timeText = (ms: number | null | undefined): string | null =>
  ms === null || ms === undefined ? null : new Date(ms).toISOString();

const answers = ({ peerSeenAt }: Side, now: number): boolean => now - peerSeenAt.getTime() < freshMs;

function figuresOf(side: Side, now: number) {
  // The figures of a promoted or deposed cluster belong to its former role.
  const seen = ['alone', 'deposed'].includes(side.state) ? null : side.following;
  const isFresh = seen !== null && now - seen.at < freshMs;
  const ageOf = (time: number | null = null): number | null =>
    time === null ? null : Math.max(0, now - time) / 1000;
  const { lagMs = null, appliedUntil = null, receivedUntil = null } = seen ?? {};
  // The follower knows the difference between the clocks of the sites.
  const isMeasured = isFresh && lagMs !== null && appliedUntil !== null && receivedUntil !== null;
  return {
    is_consistent: seen?.isConsistent ?? null,
    received_until: timeText(receivedUntil),
    applied_until: timeText(appliedUntil),
    lag_seconds: isMeasured ? Math.max(0, lagMs) / 1000 : ageOf(appliedUntil),
    exposed_seconds: isMeasured
      ? Math.max(0, lagMs - (receivedUntil - appliedUntil)) / 1000
      : ageOf(receivedUntil),
    is_estimated: seen !== null && !isMeasured,
    spool_bytes: seen?.spoolBytes ?? null,
  };
}

type Verdict = readonly [state: PairCondition, reason: string | null];

const peerName = ({ peer }: Side): string => peer.nickName || peer.clusterName;

/** Reasons contain no figure that changes by itself, so that the map of the cluster changes only with the state. */
function whileRunning(side: Side, now: number): Verdict {
  const { following, delaySeconds, lagLimitSeconds: limit } = side;
  const { peers: ofGreeting, ...others } = side.watchErrors;
  if (!answers(side, now)) {
    const why = ofGreeting === undefined ? '' : `: ${ofGreeting}`;
    return ['cut_off', `${peerName(side)} has not answered since ${side.peerSeenAt.toISOString()}${why}`];
  }
  const problem = following?.problem ?? Object.values(others)[0];
  if (side.shards.some(({ state }) => state === 'copying') || following?.isConsistent === false)
    return ['copying', problem ?? 'shards of the standby are copied, or catch up after their copy'];
  if (problem !== undefined) return ['failing', problem];
  if (following === null) return ['following', null];
  if (now - following.at >= freshMs)
    return ['failing', `the standby has not reported since ${new Date(following.at).toISOString()}`];
  if (side.isStopped)
    return [
      'stopped',
      'an operator has stopped the standby: it receives the changes, but does not apply them',
    ];
  const { lag_seconds: lag, exposed_seconds: exposed } = figuresOf(side, now);
  if ((lag ?? 0) <= delaySeconds + limit && (exposed ?? 0) <= limit) return ['following', null];
  const beyond = delaySeconds === 0 ? '' : ', beside its delay';
  return ['lagging', `the standby is more than ${String(limit)} s behind${beyond}`];
}

function verdictOf(side: Side, now: number): Verdict {
  switch (side.state) {
    case 'running':
      // The job runs at the other site.
      if (answers(side, now) && ['switching', 'promoting', 'returning'].includes(side.peer.state))
        return [side.peer.state === 'returning' ? 'returning' : 'switching', null];
      return whileRunning(side, now);
    case 'alone':
      if (answers(side, now) && side.peer.state === 'returning') return ['returning', null];
      return ['alone', `this cluster was promoted, and has no standby until ${peerName(side)} returns`];
    case 'deposed':
      return ['deposed', `${peerName(side)} was promoted, so this cluster refuses writes`];
    case 'switching':
      return answers(side, now) ? ['switching', null] : whileRunning(side, now);
    case 'creating':
    case 'promoting':
    case 'returning':
    case 'deleting':
      return [side.state, Object.values(side.watchErrors)[0] ?? null];
  }
}

const accepted = { nothing: 'writes', writes: 'queries', queries: 'nothing' } as const;

/** @param now in ms since 1970 */
export function pairStatus(
  side: Side,
  cluster: Pick<Cluster, 'name' | 'nickName' | 'closure'>,
  now: number,
): PairStatus {
  const [state, reason] = verdictOf(side, now);
  return {
    rcr_id: side.rcrId,
    cluster_id: side.cluster,
    cluster_name: cluster.nickName || cluster.name,
    role: side.role,
    term: side.term,
    state,
    reason,
    accepts: accepted[cluster.closure?.refuses ?? 'nothing'],
    peer: {
      cluster_id: side.peer.cluster,
      cluster_name: peerName(side),
      managers: side.isLocal ? [] : side.peer.managers.map((manager) => colonAddress(manager)),
      answers: answers(side, now),
      answered_at: side.peerSeenAt.toISOString(),
    },
    ...figuresOf(side, now),
    delay_seconds: side.delaySeconds,
    lag_limit_seconds: side.lagLimitSeconds,
  };
}
