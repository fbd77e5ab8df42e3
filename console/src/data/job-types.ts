import { problemError } from '../../../src/base/client/problem.ts';
import { withDeadline } from '../../../src/base/core/abort.ts';
import { idKindOf, type IdKind } from '../../../src/base/core/parameters/references.ts';
import type { Form } from '../../../src/base/core/titles/plain-words.ts';
import { client } from './client.ts';

const deadlineMs = 30_000;

/** A parameter, read from its schema in /api/openapi.json. So new job types need no code here. */
export interface Parameter extends Form {
  readonly name: string;
  readonly description: string;
  readonly required: boolean;
  readonly secret: boolean;
  readonly input:
    | { readonly kind: 'text' | 'flag' | 'list' | 'json' | 'document' }
    | { readonly kind: 'number'; readonly minimum?: number; readonly maximum?: number }
    /** An object that exists. `metadata`, `all`: the cluster may also be that of the metadata, or all of them. */
    | { readonly kind: 'reference'; readonly to: IdKind; readonly metadata: boolean; readonly all: boolean }
    | { readonly kind: 'choice'; readonly words: readonly string[] };
  readonly example: string;
}

export interface JobType {
  readonly form: Form;
  readonly name: string;
  readonly summary: string;
  /** `job`: has steps and can be previewed. `change` and `question` answer at once. */
  readonly kind: 'job' | 'change' | 'question';
  readonly parameters: readonly Parameter[];
}

type Members = Readonly<Record<string, unknown>>;

const members = (value: unknown): Members =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Members) : {};
const text = (value: unknown): string => (typeof value === 'string' ? value : '');
const list = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const numberOr = (value: unknown): number | undefined => (typeof value === 'number' ? value : undefined);

function inputOf(name: string, schema: Members): Parameter['input'] {
  const [to, marks] = [idKindOf(name), members(schema['x-kluster'])];
  const all = schema['type'] === 'string';
  if (to !== undefined && marks['alsoDeleted'] !== true)
    return { kind: 'reference', to, all, metadata: all || schema['minimum'] === -1 };
  // Browsers allow only digits in a field for numbers, but these may be a name or have a unit.
  if (to !== undefined || 'unit' in marks) return { kind: 'text' };
  if (marks['form'] === 'document') return { kind: 'document' };
  const words = list(schema['enum']).map(String);
  if (words.length > 0) return { kind: 'choice', words };
  switch (schema['type']) {
    case 'integer':
    case 'number': {
      const [minimum, maximum] = [numberOr(schema['minimum']), numberOr(schema['maximum'])];
      return {
        kind: 'number',
        ...(minimum !== undefined && { minimum }),
        ...(maximum !== undefined && { maximum }),
      };
    }
    case 'boolean':
      return { kind: 'flag' };
    case 'array':
      return { kind: members(schema['items'])['type'] === 'object' ? 'json' : 'list' };
    case 'object':
      return { kind: 'json' };
    default:
      return { kind: 'text' };
  }
}

const exampleOf = (value: unknown): string =>
  typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';

function jobTypeOf(name: string, schema: Members): JobType | undefined {
  const kind = schema['x-kluster-kind'];
  if (kind !== 'job' && kind !== 'change' && kind !== 'question') return undefined;
  const paras = members(members(schema['properties'])['paras']);
  const required = new Set(list(paras['required']));
  const form = { type: name, names: Object.keys(members(paras['properties'])) };
  const parameters = Object.entries(members(paras['properties'])).map(([parameter, value]): Parameter => {
    const described = members(value);
    return {
      ...form,
      name: parameter,
      description: text(described['description']),
      required: required.has(parameter),
      secret: members(described['x-kluster'])['secret'] === true,
      input: inputOf(parameter, described),
      example: exampleOf(list(described['examples'])[0]),
    };
  });
  // The rest of the description is about the data format.
  const [summary = name] = text(schema['description']).split('. Numbers and yes/no');
  return { name, form, summary, kind, parameters };
}

/** All job types of this manager, by name. */
export async function readJobTypes(signal: AbortSignal): Promise<ReadonlyMap<string, JobType>> {
  const document = await withDeadline(deadlineMs, signal, async (bounded) => {
    const response = await fetch(`${client.url}/api/openapi.json`, { signal: bounded });
    if (!response.ok) throw problemError(client.url, response.status, await response.text());
    return members(await response.json());
  });
  const schemas = members(members(document['components'])['schemas']);
  return new Map(
    Object.entries(schemas).flatMap(([name, schema]) => {
      const type = jobTypeOf(name, members(schema));
      return type === undefined ? [] : [[name, type] as const];
    }),
  );
}
