import { errorCatalogue } from '../../base/core/errors/catalogue.ts';
import type { JsonObject } from '../../base/core/json.ts';
import { emitPath } from './emit/emit.ts';
import type { JobTypes } from './job-types.ts';

/**
 * Creates the OpenAPI 3.1 document. Fastify's plugin describes the REST routes from their schemas. This file
 * adds a component for each job type, and the two requests that use them.
 */
interface Described {
  readonly jobType: string;
  readonly aliases: readonly string[];
  readonly summary: string;
  readonly paras: object;
  readonly example: JsonObject;
}

/** `job`: has steps and can be previewed. `change` and `question` answer at once. */
type JobKind = 'job' | 'change' | 'question';

const reference = (name: string): JsonObject => ({ $ref: `#/components/schemas/${name}` });

/** Removes the marks that TypeBox adds to schemas; JSON does not contain them. */
function plainSchema(schema: object): JsonObject {
  return JSON.parse(JSON.stringify(schema)) as JsonObject;
}

function requestSchema(job: Described, kind: JobKind): JsonObject {
  const { jobType, aliases, summary, example } = job;
  return {
    type: 'object',
    title: jobType,
    'x-kluster-kind': kind,
    description:
      `${summary}. Numbers and yes/no values may also be sent as text.` +
      (aliases.length === 0 ? '' : ` Also known as ${aliases.join(', ')}.`),
    properties: {
      version: { type: 'string', const: '1.0' },
      job_id: { type: 'string', description: 'empty' },
      job_type: { type: 'string', const: jobType },
      timestamp: { type: 'string' },
      user_name: { type: 'string' },
      paras: plainSchema(job.paras),
    },
    required: ['job_type'],
    examples: [{ version: '1.0', job_id: '', job_type: jobType, user_name: 'dba', paras: example }],
  };
}

const getStatusSchema: JsonObject = {
  type: 'object',
  title: 'get_status',
  description: 'The status of a job. Ask again while it is "ongoing".',
  properties: {
    version: { type: 'string', const: '1.0' },
    job_id: { type: ['string', 'integer'] },
    job_type: { type: 'string', const: 'get_status' },
    paras: { type: 'object' },
  },
  required: ['job_type', 'job_id'],
  examples: [{ version: '1.0', job_id: '35', job_type: 'get_status', paras: {} }],
};

const replyMembers: JsonObject = {
  attachment: { type: ['object', 'null'] },
  error_code: { type: 'string', description: '"0", or a code of the catalogue' },
  error_info: { type: 'string' },
  job_id: { type: 'string' },
  version: { type: 'string', const: '1.0' },
};

const fixedComponents: JsonObject = {
  EmitAccepted: {
    type: 'object',
    description: 'The job was stored. Follow it with get_status.',
    properties: { ...replyMembers, status: { type: 'string', const: 'accept' } },
    required: ['attachment', 'error_code', 'error_info', 'job_id', 'status', 'version'],
  },
  EmitReply: {
    type: 'object',
    description: 'All other replies, also errors.',
    properties: {
      ...replyMembers,
      job_type: { type: 'string' },
      status: { type: 'string', enum: ['ongoing', 'done', 'failed'] },
    },
    required: ['attachment', 'error_code', 'error_info', 'job_id', 'job_type', 'status', 'version'],
  },
  ErrorCatalogue: {
    type: 'object',
    description: 'All kinds of errors: number, HTTP status, meaning, and what to do.',
    'x-kluster-errors': plainSchema(errorCatalogue),
  },
};

function oneOf(names: readonly string[]): JsonObject {
  return {
    oneOf: names.map(reference),
    discriminator: {
      propertyName: 'job_type',
      mapping: Object.fromEntries(names.map((name) => [name, `#/components/schemas/${name}`])),
    },
  };
}

function jsonContent(schema: JsonObject): JsonObject {
  return { 'application/json': { schema } };
}

function emitOperation(names: readonly string[]): JsonObject {
  return {
    post: {
      tags: ['emit'],
      summary: 'All job types, as in the API of Klustron',
      description: 'The HTTP status is always 200; see status and error_code in the reply.',
      parameters: [{ name: 'Idempotency-Key', in: 'header', required: false, schema: { type: 'string' } }],
      requestBody: { required: true, content: jsonContent(oneOf(names)) },
      responses: {
        '200': {
          description: 'accepted, answered or refused',
          content: jsonContent({ oneOf: [reference('EmitAccepted'), reference('EmitReply')] }),
        },
      },
    },
  };
}

interface Document {
  readonly components?: { readonly schemas?: object };
  readonly paths?: object;
}

export function completeDocument<Services>(document: Document, jobTypes: JobTypes<Services>): object {
  const names = [...jobTypes.missions, ...jobTypes.immediateJobs].map(({ jobType }) => jobType);
  const schemas = {
    ...document.components?.schemas,
    ...fixedComponents,
    get_status: getStatusSchema,
    ...Object.fromEntries(jobTypes.missions.map((job) => [job.jobType, requestSchema(job, 'job')])),
    ...Object.fromEntries(
      jobTypes.immediateJobs.map((job) => [
        job.jobType,
        requestSchema(job, job.changes ? 'change' : 'question'),
      ]),
    ),
    JobRequest: oneOf(names),
  };
  const paths: Record<string, object> = {
    ...document.paths,
    [emitPath]: emitOperation([...names, 'get_status']),
  };
  const jobsPath = { ...paths['/api/v1/jobs'] };
  if ('post' in jobsPath && typeof jobsPath.post === 'object') {
    const requestBody = { required: true, content: jsonContent(reference('JobRequest')) };
    paths['/api/v1/jobs'] = { ...jobsPath, post: { ...jobsPath.post, requestBody } };
  }
  return { ...document, components: { ...document.components, schemas }, paths };
}
