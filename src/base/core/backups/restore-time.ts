/** The text form for requests, in UTC. */
export function restoreTimeText(micros: number): string {
  const text = new Date(Math.floor(micros / 1000)).toISOString().replace('T', ' ').slice(0, 19);
  const fraction = micros % 1_000_000;
  return fraction === 0 ? text : `${text}.${String(fraction).padStart(6, '0')}`;
}
