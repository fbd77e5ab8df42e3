import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { parseDuration } from '../../../base/core/parameters/quantity.ts';
import { brokenTimeRule, parseTime, zoneHint } from '../../../base/core/parameters/time.ts';

/** A time in the query of a route, for `momentOf`. */
export const momentInQuery = (description: string): Type.TOptional<Type.TString> =>
  Type.Optional(Type.String({ maxLength: 64, description, examples: ['2026-12-23T14:02:11Z'] }));

/** @throws KlusterError bad_request */
export function momentOf(name: string, text: string): Date {
  const micros = parseTime(text);
  if (micros !== undefined) return new Date(Math.floor(micros / 1000));
  throw new KlusterError(
    'bad_request',
    `${name} ${brokenTimeRule(text)} (in a URL, + is written %2B), got ${text}`,
  );
}

const hourMs = 3_600_000;

/** A time, or a duration before `now`. */
function pastMomentOf(name: string, text: string, now: number): Date {
  const ago = parseDuration(text.replace(/\s+ago\s*$/i, ''));
  if (ago !== undefined) return new Date(Math.max(0, now - Number(ago)));
  if (/^\s*now\s*$/i.test(text)) return new Date(now);
  if (parseTime(text) !== undefined) return momentOf(name, text);
  throw new KlusterError(
    'bad_request',
    `${name} is no duration such as 15m, 2h or 7d, so it ${brokenTimeRule(text)} (in a URL, + is written %2B), got ${text}`,
  );
}

/**
 * The period of a request. Default: the last hour.
 * @throws KlusterError bad_request
 */
export function periodOf(given: { readonly since?: string; readonly until?: string }): {
  readonly since: Date;
  readonly until: Date;
} {
  const now = Date.now();
  const until = pastMomentOf('until', given.until ?? 'now', now);
  if (given.since === undefined) return { since: new Date(until.getTime() - hourMs), until };
  const since = pastMomentOf('since', given.since, now);
  if (since < until) return { since, until };
  throw new KlusterError(
    'bad_request',
    `since must be before ${given.until === undefined ? 'now' : 'until'}, got ${given.since}` +
      (since.getTime() > now ? zoneHint(given.since) : ''),
  );
}
