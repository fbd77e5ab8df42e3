/**
 * The number of a session comes from a process id, which the system uses again. Together with the start it names one
 * session for ever, so an id from an old list never hits another session.
 */
export interface SessionName {
  readonly session: number;
  /** In µs since 1970. */
  readonly started: number;
}

export const sessionSignals = ['cancel', 'end'] as const;
export type SessionSignal = (typeof sessionSignals)[number];

const base = 36;
const largestNumber = 2 ** 31 - 1;

export const sessionId = ({ session, started }: SessionName): string =>
  `${String(session)}-${started.toString(base)}`;

export function parseSessionId(text: string): SessionName | undefined {
  const [, number, start] = /^(\d{1,10})-([0-9a-z]{1,11})$/i.exec(text.trim()) ?? [];
  if (number === undefined || start === undefined) return undefined;
  const [session, started] = [Number(number), Number.parseInt(start, base)];
  return session <= largestNumber && Number.isSafeInteger(started) ? { session, started } : undefined;
}
