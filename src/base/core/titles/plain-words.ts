import { choiceTitle, findChoiceTitle } from './choices.ts';
import { jobTypeTitle, jobTypeTitles } from './job-types.ts';
import { parameterTitles } from './parameters.ts';
import type { ParameterTitle, TitleLanguage } from './title.ts';

/** A parameter of a job type. */
interface Named {
  readonly type: string;
  readonly name: string;
}

export const findParameterTitle = ({ type, name }: Named): ParameterTitle | undefined =>
  parameterTitles[`${type}.${name}`] ??
  (Object.hasOwn(parameterTitles, name) ? parameterTitles[name] : undefined);

export const parameterTitle = (named: Named, language: TitleLanguage): string =>
  findParameterTitle(named)?.[language === 'zh' ? 1 : 0] ?? named.name.replaceAll('_', ' ');

/** Words that cannot be ordinary English, unless they are part of a command, a path or the name of a table. */
const apiWord = /(?<![\w$./=-])(?:[a-z]+(?:_[A-Za-z]+)+|dbcfg|rbr|mgr|comps)(?![\w$/=-]|\.\w)/g;

/** A job type with the names of its parameters. Other words may be settings of a server, and must stay. */
export interface Form {
  readonly type: string;
  readonly names: readonly string[];
}

export const noForm: Form = { type: '', names: [] };

/** A text of the manager, with titles in place of the words of the API. */
export function plainText(text: string, { type, names }: Form, language: TitleLanguage): string {
  return text.replaceAll(/`([^`]+)`/g, '$1').replaceAll(apiWord, (name) => {
    if (names.includes(name)) return `“${parameterTitle({ type, name }, language)}”`;
    if (Object.hasOwn(jobTypeTitles, name)) return `“${jobTypeTitle(name, language)}”`;
    return findChoiceTitle('', name) === undefined ? name : `“${choiceTitle('', name, language)}”`;
  });
}

interface Explained extends Named, Form {
  /** From its schema. */
  readonly description: string;
  readonly isFlag: boolean;
  readonly choices: readonly string[];
}

/** The explanation below the field of a parameter, which calls values as the field does. */
export function parameterHelp(parameter: Explained, language: TitleLanguage): string {
  const { name, description, isFlag, choices } = parameter;
  const chinese = findParameterTitle(parameter)?.[2];
  if (language === 'zh' && chinese !== undefined) return chinese;
  const titleOf = (value: string): string => {
    if (isFlag && /^[01]$/.test(value)) return value === '1' ? 'Yes' : 'No';
    return choices.includes(value) ? choiceTitle(name, value, 'en') : value;
  };
  const withValues = description
    .replaceAll(
      /(?<=^|[.;] )\w+(?:(?:, | and )\w+)*(?=:)|(?<=Default: |else |, )\w+(?=[.,]| for | with )/g,
      (values) => values.replaceAll(/\w+/g, titleOf),
    )
    // The form offers these by name.
    .replace(
      /^Id of the (?:cluster|shard|compute node)(?:, or `all`)?\. ?|^The (?:cluster|shard)\.(?: |$)/,
      '',
    )
    .replace(/ ?-1: the metadata cluster\./, '');
  const help = plainText(withValues, parameter, 'en').trim();
  return help === `${parameterTitle(parameter, 'en')}.` ? '' : help;
}
