import type { Json } from '../../../src/base/core/json.ts';
import { shellWord } from '../../../src/base/core/shell-words.ts';
import type { JobType } from './job-types.ts';

export type Values = Readonly<Record<string, string>>;
type Paras = Readonly<Record<string, Json>>;

/** Converts the entered texts to parameters of the API, which accepts numbers, booleans and lists as text. */
export function parasOf({ parameters }: JobType, values: Values): Paras {
  return Object.fromEntries(
    parameters.flatMap(({ name, input, secret }): readonly (readonly [string, Json])[] => {
      const value = (secret || input.kind === 'document' ? values[name] : values[name]?.trim()) ?? '';
      if (value === '') return [];
      return [[name, input.kind === 'json' ? jsonOr(value) : value]];
    }),
  );
}

function jsonOr(text: string): Json {
  try {
    return JSON.parse(text) as Json;
  } catch {
    // The manager reports what is wrong with it.
    return text;
  }
}

const asText = (value: Json): string => (typeof value === 'string' ? value : JSON.stringify(value));

const flagOf = (name: string): string => `--${name.replaceAll('_', '-').toLowerCase()}`;

/** The same request as a command line. Secrets and documents are read from files there. */
export function commandLine({ name, parameters }: JobType, paras: Paras): string {
  const flags = parameters.flatMap((parameter) => {
    const value = paras[parameter.name];
    if (value === undefined) return [];
    return parameter.secret || parameter.input.kind === 'document'
      ? [`${flagOf(parameter.name)}-file`, 'FILE']
      : [flagOf(parameter.name), shellWord(asText(value))];
  });
  return ['kluster', name.replaceAll('_', '-'), ...flags].join(' ');
}

export function curlLine({ name, parameters }: JobType, paras: Paras): string {
  const secrets = new Set(
    parameters
      .filter(({ secret, input }) => secret || input.kind === 'document')
      .map((parameter) => parameter.name),
  );
  const shown = Object.fromEntries(
    Object.entries(paras).map(([key, value]) => [key, secrets.has(key) ? '…' : value]),
  );
  const body = JSON.stringify({ job_type: name, paras: shown });
  return `curl -H 'content-type: application/json' -d ${shellWord(body)} ${window.location.origin}/api/v1/jobs`;
}
