const time = String.raw`([01]\d|2[0-3]):([0-5]\d):([0-5]\d)`;
/** `24:00:00` is the end of a day; as a start it means the next day. */
const pattern = new RegExp(`^(?:${time}|24:00:00)-(?:${time}|24:00:00)$`);
const dayMs = 86_400_000;

/** `HH:MM:SS-HH:MM:SS` in UTC, as stored by consoles. It may include midnight. */
export const isDailyWindow = (text: string): boolean =>
  pattern.test(text) && beginningMs(text) !== endMs(text);

const secondsOf = (clock: string): number =>
  clock.split(':').reduce((sum, part) => sum * 60 + Number(part), 0);
const beginningMs = (text: string): number => (secondsOf(text.slice(0, 8)) * 1000) % dayMs;
const endMs = (text: string): number => (secondsOf(text.slice(9)) * 1000) % dayMs;

/** Start of the current window, or of the last one. */
export function latestBeginning(window: string, now: Date): Date {
  const midnight = Math.floor(now.getTime() / dayMs) * dayMs;
  const today = midnight + beginningMs(window);
  return new Date(today <= now.getTime() ? today : today - dayMs);
}

/** Multiples of it lie evenly between whole numbers, however many there are. */
const goldenRatio = (1 + Math.sqrt(5)) / 2;
/** Of a window; the last jobs need time too. */
const startingShare = 0.75;

/** Start of the last window in which the turn of this cluster has come. Clusters with the same window take their turns evenly over it. */
export function latestTurn(window: string, cluster: number, now: Date): Date {
  const lengthMs = (endMs(window) - beginningMs(window) + dayMs) % dayMs;
  const delayMs = (((cluster - 1) * goldenRatio) % 1) * startingShare * lengthMs;
  return latestBeginning(window, new Date(now.getTime() - delayMs));
}
