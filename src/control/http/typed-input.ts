import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { KlusterError, violationsError } from '../../base/core/errors/kluster-error.ts';
import { isJsonObject, type Json, type JsonObject } from '../../base/core/json.ts';
import { booleanRule, parseBoolean } from '../../base/core/parameters/boolean.ts';
import { chosenWord } from '../../base/core/parameters/choice.ts';
import { metadataKeyword } from '../../base/core/parameters/fields.ts';
import { hasNames, idCalled, isName, withIds, type NamedCluster } from '../../base/core/parameters/names.ts';
import { parseParameters, shownValue } from '../../base/core/parameters/parse.ts';
import { isUnit, parseQuantity, unitExamples } from '../../base/core/parameters/quantity.ts';
import { idKindOf } from '../../base/core/parameters/references.ts';
import type { Caller } from './access.ts';
import { maySee, requireClustersFor } from './cluster-limits.ts';
import type { JobDefinition } from './job-types.ts';
import type { ServerOptions } from './options.ts';

type Server<Services> = Pick<ServerOptions<Services>, 'clustersNamed' | 'namedClusters'>;

/** Messages list names, so clusters that the caller must not see do not exist here. */
async function visibleClusters<Services>(
  caller: Caller,
  server: Server<Services>,
): Promise<readonly NamedCluster[]> {
  return (await server.namedClusters()).filter(({ id }) => maySee(caller, [id]));
}

/**
 * The parameters of a request with ids in the place of names, if the caller may use their clusters. The names are read
 * once, so the job works on what was checked, also if a cluster is renamed.
 */
export async function permittedParas<Services>(
  request: FastifyRequest,
  definition: JobDefinition<Services>,
  { paras: given, server }: { readonly paras: Json | undefined; readonly server: Server<Services> },
): Promise<Json | undefined> {
  const { paras: schema } = definition.kind === 'mission' ? definition.mission : definition.job;
  const { paras, violations } = hasNames(schema, given)
    ? withIds(schema, given, await visibleClusters(request.caller, server))
    : { paras: given, violations: [] };
  const [first, ...rest] = violations;
  if (first !== undefined) {
    // A reply lists all errors together.
    const parsed = parseParameters(schema, paras);
    const others = (parsed.ok ? [] : parsed.violations).filter(
      ({ field }) => idKindOf(field.replace('paras.', '')) === undefined,
    );
    throw violationsError([first, ...rest, ...others]);
  }
  await requireClustersFor(request, definition, { paras, server });
  return paras;
}

/** A cluster in the path or the query of a route. Its handler sees the id. */
export const clusterInRoute = (description: string): Type.TInteger =>
  Type.Integer({
    minimum: 1,
    maximum: 4_294_967_295,
    description: `${description}: its id, name or unique nick name`,
    [metadataKeyword]: { names: 'cluster' },
  });

/** A text of a request as its schema wants it. Texts that need no parser are left to the validation. */
async function typed(
  { field, text, schema }: { readonly field: string; readonly text: string; readonly schema: JsonObject },
  clusters: () => Promise<readonly NamedCluster[]>,
): Promise<Json> {
  const broken = (rule: string): string => `${field} ${rule}, got ${shownValue(text)}`;
  const metadata = schema[metadataKeyword];
  const { names, unit }: JsonObject = isJsonObject(metadata) ? metadata : {};
  if (schema['type'] === 'boolean') {
    const value = parseBoolean(text);
    if (value === undefined) throw new KlusterError('bad_request', broken(booleanRule));
    return value;
  }
  const words = schema['enum'];
  if (Array.isArray(words)) return chosenWord(words.map(String), text) ?? text;
  if (!isName(text)) return text;
  if (isUnit(unit)) {
    const value = parseQuantity(text, unit);
    if (value !== undefined) return value;
    throw new KlusterError(
      'bad_request',
      broken(`must be a whole number of ${unit} (${unitExamples(unit)})`),
    );
  }
  if (names !== 'cluster') return text;
  const existing = (await clusters()).filter(({ isDeleted }) => !isDeleted);
  const found = idCalled(existing, text, 'cluster');
  if (typeof found === 'number') return found;
  throw new KlusterError('cluster_not_found', broken(found.rule));
}

/** Lets the routes read booleans, choices, units and names as job types do. */
export function addTypedInput<Services>(app: FastifyInstance, server: Server<Services>): void {
  app.addHook('preValidation', async (request) => {
    const { params, querystring, body } = request.routeOptions.schema ?? {};
    const parts = [
      [params, request.params],
      [querystring, request.query],
      [body, request.body],
    ];
    for (const [part, values] of parts) {
      const properties = isJsonObject(part) ? part['properties'] : undefined;
      if (!isJsonObject(properties) || !isJsonObject(values)) continue;
      for (const [field, schema] of Object.entries(properties)) {
        const text = values[field];
        if (typeof text !== 'string' || !isJsonObject(schema)) continue;
        const value = await typed({ field, text, schema }, () => visibleClusters(request.caller, server));
        Object.assign(values, { [field]: value });
      }
    }
  });
}
