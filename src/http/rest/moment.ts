import Type from 'typebox';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { brokenTimeRule, parseTime } from '../../core/parameters/time.ts';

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
