import { printable } from '../../base/core/printable.ts';
import { sizeText } from '../../base/core/size-text.ts';
import type { PairStatus } from '../../base/core/pairs/pair-status.ts';

function secondsText(seconds: number): string {
  if (seconds < 120) return `${String(Number(seconds.toFixed(1)))} s`;
  return seconds < 7200 ? `${String(Math.round(seconds / 60))} min` : `${(seconds / 3600).toFixed(1)} h`;
}

const ageText = ({ is_estimated: isEstimated }: PairStatus, seconds: number): string =>
  `${isEstimated ? 'about ' : ''}${secondsText(seconds)}`;

function roleText({ role, state, peer }: PairStatus): string {
  const site = peer.managers.length === 0 ? '' : ` at ${peer.managers.join(', ')}`;
  const other = `${peer.cluster_name} (cluster ${String(peer.cluster_id)}${site})`;
  if (state === 'deposed') return `the former primary of ${other}`;
  return `the ${role} of ${other}`;
}

const stateText = ({ state }: PairStatus): string => state.replace('_', ' ');

/** As a word of a shell command. */
const nameOf = ({ cluster_name: name, cluster_id: id }: PairStatus): string =>
  /^[a-z][\w.-]*$/i.test(name) ? name : String(id);

function nextCommand(one: PairStatus): string | null {
  const command = (words: string): string => `\`kluster standby ${words} --cluster ${nameOf(one)}\``;
  const { state, role, peer } = one;
  if (state === 'stopped') return `${command('start')} lets the standby catch up`;
  if (state === 'deposed') return `${command('return')} makes it the standby`;
  if (state === 'alone')
    return `when ${peer.cluster_name} runs again, ${command('return')}; if it never will, ${command('delete --force')}`;
  if (state !== 'cut_off' || role !== 'standby') return null;
  return `only if ${peer.cluster_name} is lost and no application writes there: ${command('promote')}`;
}

function linesOf(one: PairStatus): Readonly<Record<string, string | null>> {
  const { lag_seconds: lag, exposed_seconds: exposed, spool_bytes: spool, delay_seconds: delay } = one;
  const until = (time: string | null, age: number | null): string | null =>
    time === null || age === null ? null : `until ${time}, ${ageText(one, age)} behind`;
  return {
    state: stateText(one),
    reason: one.reason,
    accepts: one.accepts === 'queries' ? 'queries, but no writes' : one.accepts,
    received: until(one.received_until, exposed),
    applied: until(one.applied_until, lag),
    delay: delay === 0 ? null : secondsText(delay),
    spool: spool === null || spool === 0 ? null : sizeText(spool),
    next: nextCommand(one),
  };
}

export function pairText(one: PairStatus): string {
  return [
    `${one.cluster_name} (cluster ${String(one.cluster_id)}) is ${roleText(one)}`,
    ...Object.entries(linesOf(one)).flatMap(([name, text]) =>
      text === null ? [] : `  ${name.padEnd(9)} ${text}`,
    ),
  ]
    .map(printable)
    .join('\n');
}

/** For `kluster status`, whose list of troubles has the reason. */
export function pairLine(one: PairStatus): string {
  const { lag_seconds: lag, delay_seconds: delay } = one;
  const figures = [
    stateText(one),
    ...(lag === null ? [] : [`lag ${ageText(one, lag)}`]),
    ...(delay === 0 ? [] : [`delay ${secondsText(delay)}`]),
  ];
  return printable(`it is ${roleText(one)}: ${figures.join(', ')}`);
}
