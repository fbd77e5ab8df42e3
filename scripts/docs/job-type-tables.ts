import type { FieldMetadata } from '../../src/base/core/parameters/fields.ts';
import { documentedJobTypes } from '../../src/control/http/job-types.ts';
import { immediateJobs, missions } from '../../src/main/job-types.ts';

interface Documented {
  readonly jobType: string;
  readonly aliases: readonly string[];
  readonly summary: string;
  readonly paras: object;
}

/** A parameter's schema, with the keywords of `src/base/core/parameters/fields.ts`. */
interface ParameterSchema {
  readonly type?: string;
  readonly description?: string;
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly not?: object;
  readonly maxLength?: number;
  readonly items?: { readonly type?: string };
  readonly 'x-kluster-pattern-rule'?: string;
  readonly 'x-kluster'?: FieldMetadata;
}

interface ParasSchema {
  readonly properties?: Readonly<Record<string, ParameterSchema>>;
  readonly required?: readonly string[];
}

const cell = (text: string): string => text.replaceAll('|', '\\|').replaceAll('\n', ' ');

function valueRule(schema: ParameterSchema): string {
  if (schema.enum !== undefined) return schema.enum.map((word) => `\`${word}\``).join(', ');
  const unit = schema['x-kluster']?.unit;
  switch (schema.type) {
    case 'integer':
      if (unit !== undefined) return `${String(schema.minimum)} to ${String(schema.maximum)} ${unit}`;
      if (schema.not !== undefined) return `1 to ${String(schema.maximum)}, or -1`;
      return `${String(schema.minimum)} to ${String(schema.maximum)}`;
    case 'number':
      return `${String(schema.minimum)} to ${String(schema.maximum)}, decimals allowed`;
    case 'boolean':
      return '`0` or `1`';
    case 'array':
      return schema.items?.type === 'object' ? 'list of objects' : 'list of addresses';
    case 'object':
      return 'object';
    case 'string':
    case undefined:
      break;
    default:
      throw new TypeError(`a parameter of type ${schema.type} has no description of its values`);
  }
  const rule = schema['x-kluster-pattern-rule']?.replace(/^must be /, '');
  return rule ?? `text, at most ${String(schema.maxLength)} characters`;
}

function codesOf(schema: ParameterSchema): string {
  const codes = Object.values({ ...schema['x-kluster']?.codes });
  return [...new Set(codes)].toSorted((left, right) => left - right).join(', ');
}

function parameterRow(name: string, schema: ParameterSchema, required: boolean): string {
  const secret = schema['x-kluster']?.secret === true ? ' Never shown or stored in the clear.' : '';
  const columns = [
    `\`${name}\``,
    required ? 'yes' : '',
    valueRule(schema),
    `${schema.description ?? ''}${secret}`,
    codesOf(schema),
  ];
  return `| ${columns.map(cell).join(' | ')} |`;
}

function parameterTable(paras: ParasSchema): string {
  const parameters = Object.entries(paras.properties ?? {});
  if (parameters.length === 0) return 'No parameters.';
  return [
    '| parameter | required | value | meaning | codes |',
    '| --- | --- | --- | --- | --- |',
    ...parameters.map(([name, schema]) =>
      parameterRow(name, schema, paras.required?.includes(name) ?? false),
    ),
  ].join('\n');
}

function section(job: Documented, mode: string): string {
  const aliases = job.aliases.length === 0 ? '' : ` Also known as ${job.aliases.join(', ')}.`;
  return `### ${job.jobType}\n\n${job.summary}. ${mode}${aliases}\n\n${parameterTable(job.paras)}`;
}

/**
 * All job types of this version with their parameters, then those of the published API that are not
 * available.
 */
export function jobTypeTables(): string {
  const built = new Set(
    [...missions, ...immediateJobs].flatMap(({ jobType, aliases }) => [jobType, ...aliases]),
  );
  const missing = [...documentedJobTypes].filter(([jobType]) => !built.has(jobType));
  return [
    ...missions.map((job) => section(job, 'Runs as a [job](#follow-a-job).')),
    ...immediateJobs.map((job) => section(job, 'Answered at once.')),
    '### Not built yet',
    'Klustron has these job types. Kluster answers them with the error `not_built`:',
    [
      '| job type | purpose |',
      '| --- | --- |',
      ...missing.map(([jobType, words]) => `| \`${jobType}\` | ${cell(words)} |`),
    ].join('\n'),
  ].join('\n\n');
}
