import { violationsError, type KlusterError, type Violation } from '../errors/kluster-error.ts';
import { shownValue } from './parse.ts';

/** A parameter of a job, such as `shard_id`, breaks a rule that its schema cannot check. */
export function parasViolation(name: string, value: unknown, rule: string, code: number): Violation {
  return { field: `paras.${name}`, value: shownValue(value), rule, code };
}

/** The error for one such violation. */
export function parasError(name: string, value: unknown, rule: string, code: number): KlusterError {
  return violationsError([parasViolation(name, value, rule, code)]);
}
