import { expect, it } from 'vitest';
import { isJsonObject, type JsonObject } from '../../../src/base/core/json.ts';
import { findChoiceTitle } from '../../../src/base/core/titles/choices.ts';
import { jobTypeTitles } from '../../../src/base/core/titles/job-types.ts';
import { findParameterTitle, parameterHelp, plainText } from '../../../src/base/core/titles/plain-words.ts';
import { immediateJobs, missions } from '../../../src/main/job-types.ts';

const jobTypes = [...missions, ...immediateJobs];

const parameters = jobTypes.flatMap(({ jobType: type, paras }) =>
  Object.entries(paras.properties).map(([name, property]) => {
    const schema: JsonObject = isJsonObject(property) ? property : {};
    const { description, enum: choices } = schema;
    return {
      type,
      name,
      names: Object.keys(paras.properties),
      description: typeof description === 'string' ? description : '',
      isFlag: schema['type'] === 'boolean',
      choices: Array.isArray(choices) ? choices.map(String) : [],
    };
  }),
);

const isPlain = (title: readonly string[] | undefined): boolean =>
  title !== undefined && /^[A-Z][^_]*$/.test(title[0] ?? '') && /^[^_]+$/.test(title[1] ?? '');

it('every job type has a title in src/base/core/titles/job-types.ts', () => {
  expect(jobTypes.map(({ jobType }) => jobType).filter((type) => !isPlain(jobTypeTitles[type]))).toEqual([]);
});

it('every parameter has a title in src/base/core/titles/parameters.ts', () => {
  const untitled = parameters.filter((parameter) => !isPlain(findParameterTitle(parameter)));
  expect(untitled.map(({ type, name }) => `${type}.${name}`)).toEqual([]);
});

it('every choice has a title in src/base/core/titles/choices.ts', () => {
  const untitled = parameters.flatMap(({ name, choices }) =>
    choices.filter((value) => !isPlain(findChoiceTitle(name, value))).map((value) => `${name}.${value}`),
  );
  expect(untitled).toEqual([]);
});

it.each([
  ['create_cluster', 'innodb_size', /Default: depends on “Small memory”/],
  ['create_cluster', 'dbcfg', /^Yes: storage nodes .* Default: No\.$/],
  [
    'create_cluster',
    'cpu_limit_mode',
    /^Hard limit: .* “CPU cores per node”; Weight: .* Default: Hard limit\.$/,
  ],
  ['set_machine', 'node_stats', /Takes no new nodes, Given up: it gets none/],
  ['add_nodes', 'cluster_id', /^$/],
  ['logical_backup', 'db_table', /db_\$\$_schema\.table/],
])('the explanation of %s.%s uses the words of the form', (type, name, expected) => {
  const parameter = parameters.find((one) => one.type === type && one.name === name);
  expect(parameter && parameterHelp(parameter, 'en')).toMatch(expected);
});

it('messages get titles, but names of settings, tables and paths stay', () => {
  const form = { type: 'create_cluster', names: ['ha_mode'] };
  expect(
    plainText('with ha_mode no_rep; see move_back, max_connections, a.ha_mode, /x/ha_mode', form, 'en'),
  ).toBe('with “Replication” “No replicas”; see “Move tables back”, max_connections, a.ha_mode, /x/ha_mode');
});
