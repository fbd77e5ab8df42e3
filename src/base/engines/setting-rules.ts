import { parseBoolean } from '../core/parameters/boolean.ts';
import { isSecretSetting, secretMask } from '../core/parameters/secrecy.ts';

/** The values of one setting with which Kluster keeps its promises. */
export interface SettingRule {
  /** Completes "must be …", and can be given to set_variable. */
  readonly wanted: string;
  readonly why: string;
  /** Gets the value in lower case. A spelling that it does not know is not allowed. */
  readonly allows: (value: string) => boolean;
}

export type SettingRules = Readonly<Record<string, SettingRule>>;

/** Allows these spellings; the first one is named in messages. */
export function oneOf(values: readonly [string, ...string[]], why: string): SettingRule {
  const [first] = values;
  const allows = (value: string): boolean => values.some((known) => known.toLowerCase() === value);
  return { wanted: first === '' ? 'empty' : first, why, allows };
}

export const on = (why: string): SettingRule => ({
  wanted: 'ON',
  why,
  allows: (value) => parseBoolean(value) === true,
});
export const off = (why: string): SettingRule => ({
  wanted: 'OFF',
  why,
  allows: (value) => parseBoolean(value) === false,
});

export function atLeast(least: bigint, why: string): SettingRule {
  const allows = (value: string): boolean => /^\d+$/u.test(value) && BigInt(value) >= least;
  return { wanted: `at least ${String(least)}`, why, allows };
}

/** The rule that this value breaks, as the end of a sentence about the setting; undefined if it breaks none. */
export function brokenRule(rules: SettingRules, name: string, value: string): string | undefined {
  const rule = Object.hasOwn(rules, name) ? rules[name] : undefined;
  if (rule === undefined || rule.allows(value.trim().toLowerCase())) return undefined;
  return `it must be ${rule.wanted}, or ${rule.why}`;
}

/** One sentence for each setting with a value that breaks its rule. */
export function harmfulValues(
  rules: SettingRules,
  values: readonly (readonly [name: string, value: string])[],
): readonly string[] {
  const found = values.flatMap(([name, value]) => {
    const broken = brokenRule(rules, name, value);
    const shown = isSecretSetting(name, value) ? secretMask : JSON.stringify(value);
    return broken === undefined ? [] : [[name, `${name} is ${shown}: ${broken}`] as const];
  });
  return [...new Map(found).values()].toSorted();
}
