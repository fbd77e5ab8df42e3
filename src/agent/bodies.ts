import { isIP } from 'node:net';
import { isAbsolute, normalize } from 'node:path';
import Type, { type Static, type TSchema } from 'typebox';
import Value from 'typebox/value';
import type { InstanceSpec } from '../base/core/agent-protocol.ts';
import { violationsError, throwIfAny, type Violation } from '../base/core/errors/kluster-error.ts';
import { isJsonObject } from '../base/core/json.ts';
import type { HostPort } from '../base/core/model.ts';
import { shownValue } from '../base/core/parameters/parse.ts';
import {
  baseDirectory,
  cpuLimit,
  ipAddress,
  portNumber,
  sealedAccounts,
  versionNumber,
} from '../base/engines/instance-spec.ts';
import { engineKinds } from '../base/engines/registry.ts';

/**
 * Schemas of request bodies. Rules that JSON Schema cannot express are checked by the `…Breaks` functions
 * below.
 */
const EndMode = Type.Union([Type.Literal('fast'), Type.Literal('immediate')]);
/** The record is checked when it is used. */
export const TakeOverBody = Type.Object({ record: Type.Unknown() });
export const StopBody = Type.Object({ mode: EndMode });
export const RestartBody = Type.Object({
  operationKey: Type.String({ minLength: 1, maxLength: 200 }),
  mode: Type.Optional(EndMode),
});
export const RemakeBody = Type.Object({ ...RestartBody.properties, version: Type.Optional(versionNumber) });
export const MoveBody = Type.Object({ port: portNumber });
export const VersionBody = Type.Object({ version: versionNumber });
const gtidSet = Type.String({ maxLength: 100_000, pattern: String.raw`^[0-9a-zA-Z_:,\s-]*$` });
export const SaveTransactionsBody = Type.Object({
  operationKey: Type.String({ minLength: 1, maxLength: 100, pattern: '^[A-Za-z0-9-]+$' }),
  known: gtidSet,
  hasEndedBranches: Type.Optional(Type.Boolean()),
});
export const FormerSettingBody = Type.Object({
  name: Type.String({ maxLength: 128, pattern: '^[A-Za-z_][A-Za-z0-9_.$]*$' }),
  value: Type.Union([Type.String({ maxLength: 65_535 }), Type.Null()]),
});
export const HeldBody = Type.Object({ isHeld: Type.Boolean() });
export const AccountsBody = Type.Object({ sealedAccounts });
export const CpuLimitRequest = Type.Object({ limit: Type.Union([cpuLimit, Type.Null()]) });
const PortsBody = Type.Object({
  hostaddr: ipAddress,
  ports: Type.Array(portNumber, { maxItems: 1_000 }),
});
const ReachBody = Type.Object({
  targets: Type.Array(Type.Object({ hostaddr: ipAddress, port: portNumber }), { maxItems: 100 }),
});
const PathsBody = Type.Object({ paths: Type.Array(baseDirectory, { maxItems: 100 }) });

export const AccountsText = Type.Array(
  Type.Object({
    purpose: Type.Union([
      Type.Literal('management'),
      Type.Literal('replication'),
      Type.Literal('compute'),
      Type.Literal('monitor'),
      Type.Literal('proxy'),
    ]),
    user: Type.String({ minLength: 1, maxLength: 32 }),
    password: Type.String({ minLength: 8, maxLength: 128 }),
  }),
  // Some engines need none.
  { maxItems: 32 },
);

const invalid = 70_005;
const secretFields = new Set(['sealedAccounts']);

/** `/labels/role` → `labels.role` */
const fieldName = (pointer: string): string => pointer.split('/').slice(1).join('.') || 'body';

function valueAt(value: unknown, pointer: string): unknown {
  let found = value;
  for (const key of pointer.split('/').slice(1)) {
    found = typeof found === 'object' && found !== null ? Reflect.get(found, key) : undefined;
  }
  return found;
}

function schemaBreaks(schema: TSchema, body: unknown): readonly Violation[] {
  return Value.Errors(schema, body).map(({ instancePath, message }) => {
    const field = fieldName(instancePath);
    const value = valueAt(body, instancePath);
    const shown = secretFields.has(field) ? '(sealed)' : shownValue(value);
    return { field, value: value === undefined ? undefined : shown, rule: message, code: invalid };
  });
}

/** @throws KlusterError invalid_parameters with field, value and rule */
export function parseBody<Schema extends TSchema>(schema: Schema, body: unknown): Static<Schema> {
  throwIfAny(schemaBreaks(schema, body));
  return Value.Parse(schema, body);
}

/** Checks a base directory for instances: absolute, normalized, and not the root. */
function pathBreaks(field: string, path: string): readonly Violation[] {
  const simple = normalize(path).replace(/\/$/, '');
  if (isAbsolute(path) && !path.includes('\0') && simple === path.replace(/\/$/, '') && simple !== '')
    return [];
  const rule = 'must be an absolute path without "." or ".." parts, and not the root directory';
  return [{ field, value: shownValue(path), rule, code: invalid }];
}

function addressBreaks(field: string, hostaddr: string): readonly Violation[] {
  if (isIP(hostaddr) !== 0) return [];
  return [{ field, value: shownValue(hostaddr), rule: 'must be an IP address', code: invalid }];
}

/** @throws KlusterError invalid_parameters */
export function parseTargets(body: unknown): readonly HostPort[] {
  const { targets } = parseBody(ReachBody, body);
  throwIfAny(targets.flatMap(({ hostaddr }) => addressBreaks('targets', hostaddr)));
  return targets;
}

/** @throws KlusterError invalid_parameters */
export function parseSpec(body: unknown): InstanceSpec {
  const name = isJsonObject(body) ? body['engine'] : undefined;
  const kind = engineKinds.find((known) => known.name === name);
  if (kind === undefined) {
    const value = name === undefined ? undefined : shownValue(name);
    const rule = `must be one of ${engineKinds.map((known) => known.name).join(', ')}`;
    throw violationsError([{ field: 'engine', value, rule, code: invalid }]);
  }
  const spec = parseBody(kind.spec, body);
  throwIfAny([
    ...addressBreaks('hostaddr', spec.hostaddr),
    ...Object.entries(kind.directories(spec)).flatMap(([field, path]) => pathBreaks(field, path)),
  ]);
  return spec;
}

export function parsePortCheck(body: unknown): Static<typeof PortsBody> {
  const check = parseBody(PortsBody, body);
  throwIfAny(addressBreaks('hostaddr', check.hostaddr));
  return check;
}

export function parsePaths(body: unknown): readonly string[] {
  const { paths } = parseBody(PathsBody, body);
  throwIfAny(paths.flatMap((path, index) => pathBreaks(`paths[${String(index)}]`, path)));
  return paths;
}

export const TrialBody = Type.Object({ sealed: Type.String() });

export const DefinitionsBody = Type.Object({ application: Type.String({ minLength: 1, maxLength: 63 }) });
