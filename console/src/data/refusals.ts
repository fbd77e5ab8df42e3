import type { Violation } from '../../../src/base/client/index.ts';
import { parameterTitle, plainText, type Form } from '../../../src/base/core/titles/plain-words.ts';
import type { Language } from './settings.tsx';

/** A broken rule in the words of the form. */
export function violationText({ field, rule }: Violation, form: Form, language: Language): string {
  const [, name, rest = ''] = /^paras\.(\w+)(.*)$/.exec(field) ?? [];
  const title = name === undefined ? field : parameterTitle({ ...form, name }, language) + rest;
  return `${title}: ${plainText(rule, form, language)}`;
}
