import Type from 'typebox';
import { describe, expect, test } from 'vitest';
import { isJsonObject, type Json, type JsonObject } from '../../../src/base/core/json.ts';
import { withIds, type NamedCluster } from '../../../src/base/core/parameters/names.ts';
import { parseParameters } from '../../../src/base/core/parameters/parse.ts';
import { shownParas } from '../../../src/control/jobs/secrets.ts';
import { immediateJobs, missions } from '../../../src/main/job-types.ts';

/** Each kind of parameter is recognised by its name and description, so a new one that lacks its parser fails here. */

const jobTypes = [...missions, ...immediateJobs];

interface Parameter {
  readonly jobType: string;
  readonly name: string;
  readonly schema: JsonObject;
  /** The parameters of the same object. */
  readonly siblings: JsonObject;
}

function parametersIn(jobType: string, object: unknown): readonly Parameter[] {
  const siblings = isJsonObject(object) ? object['properties'] : undefined;
  if (!isJsonObject(siblings)) return [];
  return Object.entries(siblings).flatMap(([name, schema]) =>
    isJsonObject(schema)
      ? [{ jobType, name, schema, siblings }, ...parametersIn(jobType, schema['items'])]
      : [],
  );
}

const all = jobTypes.flatMap(({ jobType, paras }) => parametersIn(jobType, paras));
const described = ({ schema: { description } }: Parameter): string =>
  typeof description === 'string' ? description : '';
const numbers = all.filter(({ schema }) => schema['type'] === 'integer' || schema['pattern'] === '^\\d*$');

const allOptional = (properties: JsonObject): Type.TObject =>
  Type.Object(
    Object.fromEntries(
      Object.entries(properties).map(([name, schema]) => [
        name,
        Type.Optional(isJsonObject(schema) ? schema : {}),
      ]),
    ),
  );

/** The parsed parameters, or the rules that they break. */
function parsed(properties: JsonObject, paras: JsonObject): Json {
  const result = parseParameters(allOptional(properties), paras);
  if (result.ok) return isJsonObject(result.value) ? result.value : null;
  return result.violations.map(({ field, rule }) => `${field} ${rule}`).join('; ');
}

function read({ name, siblings }: Parameter, text: string): Json | undefined {
  const result = parsed(siblings, { [name]: text });
  return isJsonObject(result) ? result[name] : result;
}

function forEach(
  parameters: readonly Parameter[],
  least: number,
  check: (parameter: Parameter) => void,
): void {
  test(`at least ${String(least)} are found`, () => {
    expect(parameters.length).toBeGreaterThanOrEqual(least);
  });
  test.each(parameters)('$jobType $name', check);
}

describe.each([
  { unit: 'seconds', pattern: /\bseconds\b/i, least: 8, text: '2m', value: 120 },
  { unit: 'days', pattern: /\bdays\b/i, least: 2, text: '2w', value: 14 },
  { unit: 'MiB', pattern: /\b(MiB|MB)\b(?! per|\/)|RocksDB/, least: 6, text: '1G', value: 1024 },
  { unit: 'GiB', pattern: /\b(GiB|GB)\b/, least: 1, text: '1T', value: 1024 },
  { unit: 'MiB/s', pattern: /(MiB|MB)( per second|\/s)/, least: 3, text: '1G', value: 1024 },
])('numbers of $unit take a unit, and their errors name it', ({ unit, pattern, least, text, value }) => {
  forEach(
    numbers.filter((parameter) => pattern.test(described(parameter))),
    least,
    (parameter) => {
      expect(Number(read(parameter, text))).toBe(value);
      expect(Number(read(parameter, String(value)))).toBe(value);
      expect(read(parameter, '3 apples')).toContain(`of ${unit} `);
    },
  );
});

describe('booleans take all words for yes and no', () => {
  const isSwitch = ({ schema: { type, enum: words } }: Parameter) =>
    type === 'boolean' || (Array.isArray(words) && words.includes('ON'));
  forEach(all.filter(isSwitch), 15, (parameter) => {
    const [yes, no] = parameter.schema['type'] === 'boolean' ? [true, false] : ['ON', 'OFF'];
    for (const word of ['1', 'true', 'ON', 'Yes', 't']) expect(read(parameter, word)).toBe(yes);
    for (const word of ['0', 'FALSE', 'off', 'no', 'f']) expect(read(parameter, word)).toBe(no);
  });
});

describe('times take what psql prints, and their errors show the form', () => {
  forEach(
    all.filter(({ name, schema }) => schema['type'] === 'string' && /(?<!backup)_time$|_at$/.test(name)),
    3,
    (parameter) => {
      expect(read(parameter, '2026-12-28 07:46:34.72032+00')).toBe('2026-12-28 07:46:34.72032+00');
      expect(read(parameter, '28.12.2026')).toContain('such as 2026-12-17 12:00:00');
    },
  );
});

describe('daily windows need no seconds', () => {
  forEach(
    all.filter((parameter) => /HH:MM|between two times/.test(described(parameter))),
    7,
    (parameter) => {
      const expected = parameter.name === 'cutover' ? '01:00-02:30' : '01:00:00-02:30:00';
      for (const text of ['1:00 - 2:30', '01:00:00-02:30:00 UTC'])
        expect(read(parameter, text)).toBe(expected);
    },
  );
});

describe('the address of a server may bring its port', () => {
  forEach(
    all.filter(({ name, siblings }) => ['hostaddr', 'ip'].includes(name) && 'port' in siblings),
    10,
    ({ name, siblings }) => {
      for (const text of ['127.0.0.1:61005', '127.0.0.1_61005'])
        expect(parsed(siblings, { [name]: text })).toEqual({ [name]: '127.0.0.1', port: 61_005 });
      expect(parsed(siblings, { [name]: '[fd00::1]:61005', port: '61005' })).toEqual({
        [name]: 'fd00::1',
        port: 61_005,
      });
      expect(parsed(siblings, { [name]: 'fd00::1:2', port: 3 })).toEqual({ [name]: 'fd00::1:2', port: 3 });
      expect(parsed(siblings, { [name]: '127.0.0.1:61005', port: 61_007 })).toContain('which says 61005');
    },
  );
});

describe('an address with a port may be written with a colon or an underscore', () => {
  forEach(
    all.filter(({ schema: { pattern } }) => typeof pattern === 'string' && pattern.includes('[0-9]{1,5}')),
    4,
    (parameter) => {
      const expected = parameter.name.endsWith('hostaddr') ? '127.0.0.1_61005' : '127.0.0.1:61005';
      for (const text of ['127.0.0.1:61005', '127.0.0.1_61005;'])
        expect(read(parameter, text)).toBe(expected);
    },
  );
});

describe('a backup storage as a URL', () => {
  const siblings = all.find(({ jobType }) => jobType === 'create_backup_storage')?.siblings ?? {};
  test.each([
    ['S3', 'http://10.0.0.1:18333', { port: 18_333, tls: false }],
    ['s3', 'https://10.0.0.1/pail/a%20b/', { port: 443, tls: true, bucket: 'pail', path: 'a b' }],
    ['HDFS', 'http://10.0.0.1:9870/webhdfs/v1/kluster', { port: 9870, tls: false, path: '/kluster' }],
    ['SSH', 'sftp://ann@10.0.0.1/srv/backups', { user_name: 'ann', path: '/srv/backups' }],
  ])('%s %s', (stype, hostaddr, expected) => {
    expect(parsed(siblings, { stype, hostaddr })).toEqual({
      stype: stype.toUpperCase(),
      hostaddr: '10.0.0.1',
      ...expected,
    });
  });

  test('must agree with the other parameters, and has no password', () => {
    expect(parsed(siblings, { hostaddr: 'http://h', tls: '1' })).toContain(
      'paras.tls must be left out or agree',
    );
    expect(parsed(siblings, { hostaddr: 's3://pail' })).toContain('https://host:port/bucket/path');
    const paras = { hostaddr: 'sftp://ann:hunter2@h/x' };
    const schema = allOptional(siblings);
    expect(parsed(siblings, paras)).toContain('give it as passwd');
    expect(JSON.stringify([parseParameters(schema, paras), shownParas(schema, paras)])).not.toContain(
      'hunter2',
    );
  });
});

const cluster = (id: number, nickName: string, isDeleted = false): NamedCluster => ({
  id,
  name: `cluster_1_00000${String(id)}`,
  nickName,
  isDeleted,
  shards: [{ id: id * 10, name: 'shard_1' }],
  comps: [{ id: id * 100, name: 'comp1', at: { hostaddr: '10.0.0.1', port: 47_000 + id } }],
});
const clusters = [
  cluster(1, 'twin'),
  cluster(2, 'my shop'),
  cluster(3, 'twin'),
  cluster(4, 'old', true),
  cluster(5, '2'),
];

function ids({ siblings }: Pick<Parameter, 'siblings'>, given: JsonObject): Json {
  const { paras, violations } = withIds({ properties: siblings }, given, clusters);
  return violations.length === 0 && isJsonObject(paras)
    ? parsed(siblings, paras)
    : violations.map(({ rule }) => rule).join('; ');
}

describe('a name stands for the id of a cluster', () => {
  forEach(
    all.filter(({ name }) => name.endsWith('cluster_id')),
    40,
    (parameter) => {
      const { name, schema } = parameter;
      for (const text of ['my shop', 'cluster_1_000002', '2'])
        expect(ids(parameter, { [name]: text })).toEqual({ [name]: schema['type'] === 'string' ? '2' : 2 });
      expect(ids(parameter, { [name]: 'twin' })).toContain('twin (id 1), twin (id 3)');
      expect(ids(parameter, { [name]: 'nothing' })).toContain('my shop (id 2)');
    },
  );
});

describe('shards and compute nodes are named within their cluster', () => {
  forEach(
    all.filter(({ name }) => /(shard|comp)_id$/.test(name)),
    15,
    (parameter) => {
      const { name } = parameter;
      const [texts, id] = name === 'comp_id' ? [['comp1', '10.0.0.1:47002'], 200] : [['shard_1'], 20];
      for (const text of texts)
        expect(ids(parameter, { [name]: text, cluster_id: 'my shop' })).toMatchObject({ [name]: id });
      expect(ids(parameter, { [name]: 'shard_1' })).toContain('only if cluster_id');
    },
  );
});

test('only the source of a restore may be a deleted cluster', () => {
  const restore = { siblings: all.find(({ jobType }) => jobType === 'cluster_restore')?.siblings ?? {} };
  expect(ids(restore, { src_cluster_id: 'old' })).toEqual({ src_cluster_id: 4 });
  expect(ids(restore, { dst_cluster_id: 'old' })).toContain('must be the id or the name of a cluster');
});
