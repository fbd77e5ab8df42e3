import type Type from 'typebox';
import type { Violation } from '../../base/core/errors/kluster-error.ts';
import { integer } from '../../base/core/parameters/fields.ts';
import { parasViolation } from '../../base/core/parameters/violation.ts';

const least = 5;
const most = 500;

/**
 * `conf_degrade_time`. Consoles send 0 together with conf_degrade_state OFF, so the lower limit depends on
 * both parameters: `degradeTimeViolation`.
 */
export function degradeTime(description: string): Type.TInteger {
  return integer({
    description: `${description} At least ${String(least)}. Has no effect while conf_degrade_state is OFF.`,
    unit: 'seconds',
    minimum: 0,
    maximum: most,
    codes: { invalid: 70_005 },
    example: '25',
  });
}

export function degradeTimeViolation(paras: {
  readonly conf_degrade_state?: 'ON' | 'OFF';
  readonly conf_degrade_time?: number;
}): Violation | undefined {
  const { conf_degrade_state: state, conf_degrade_time: seconds } = paras;
  if (state === 'OFF' || seconds === undefined || seconds >= least) return undefined;
  const rule = `must be from ${String(least)} to ${String(most)} unless conf_degrade_state is OFF`;
  return parasViolation('conf_degrade_time', seconds, rule, 70_005);
}
