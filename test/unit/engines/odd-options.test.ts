import { describe, expect, test } from 'vitest';
import { entryCleaner } from '../../../src/base/core/diagnostics/log-entries.ts';
import { shownSettings } from '../../../src/base/core/diagnostics/shown-settings.ts';
import { instanceId } from '../../../src/base/core/ids.ts';
import { parseParameters } from '../../../src/base/core/parameters/parse.ts';
import { pgbouncerConfiguration } from '../../../src/base/engines/pgbouncer/configuration.ts';
import { pgbouncerLayout } from '../../../src/base/engines/pgbouncer/spec.ts';
import { settingRules } from '../../../src/base/engines/postgres/setting-rules.ts';
import { routerConfiguration } from '../../../src/base/engines/router/configuration.ts';
import { routerLayout } from '../../../src/base/engines/router/spec.ts';
import { serverSettings } from '../../../src/base/engines/server-settings.ts';
import { harmfulValues } from '../../../src/base/engines/setting-rules.ts';
import { shownParas } from '../../../src/control/jobs/secrets.ts';
import { directoryViolations } from '../../../src/control/missions/machine/directory-rules.ts';
import {
  createMachineExample,
  createMachineParas,
} from '../../../src/control/missions/machine/parameters.ts';
import { setVariable } from '../../../src/control/missions/set-variable.ts';

const secret = 'Xq7Lm2Vb9';
const id = instanceId('node-1');
const common = { hostaddr: '10.0.0.1', port: 47_001, labels: {}, sealedAccounts: 'x' };

describe('directories', () => {
  const isAccepted = (datadir: string): boolean =>
    parseParameters(createMachineParas, { ...createMachineExample, machine_type: 'storage', datadir }).ok;

  const ofPooler = (datadir: string): string =>
    pgbouncerConfiguration({
      spec: { ...common, engine: 'pgbouncer', datadir, server: { instanceId: 'comp', port: 1 }, poolSize: 1 },
      layout: pgbouncerLayout(id, datadir),
      sockets: datadir,
      certificate: null,
    });

  const ofProxy = (datadir: string): string =>
    routerConfiguration({
      spec: { ...common, engine: 'router', datadir, members: [] },
      layout: routerLayout(id, datadir),
      user: 'kluster_proxy',
      plugins: null,
    });

  test.each([
    ['pooler', ofPooler],
    ['proxy', ofProxy],
  ])('cannot start a line in the file of a %s', (_, write) => {
    expect(() => write('/data\n[logger]')).toThrow(RangeError);
  });

  test('cannot end their quotes in the file of a pooler', () => {
    expect(ofPooler("/it's user=x")).toContain("host='/it''s user=x' port=1");
  });

  test('of a machine have no line breaks', () => {
    expect(['/data', '/data\nport=1'].map(isAccepted)).toEqual([true, false]);
  });

  test('do not become a list in tmpdir, which MySQL divides at colons', () => {
    expect(directoryViolations({ datadir: '/mnt/pci-0000:03' })).toHaveLength(1);
  });
});

test.each([
  ['mysql', 'mandatory_roles', 'kluster_management', 'gives its rights to all accounts'],
  ['mysql', 'innodb_buffer_pool_filename', 'mysqld-auto.cnf', 'names a file that the server replaces'],
] as const)('%s refuses %s = %s, which %s', (engine, name, value, _why) => {
  expect(serverSettings[engine].whyRefused(name, value)).toBeDefined();
});

describe('values of variables', () => {
  const recorded = (variable: string, value: string): string =>
    JSON.stringify(shownParas(setVariable.paras, { hostaddr: '10.0.0.1', port: 1, variable, value }));

  test.each([
    ['authentication_ldap_simple_bind_root_pwd', secret],
    ['app.jwt_secret', secret],
    ['primary_conninfo', `host=db sslpassword=${secret}`],
    ['primary_conninfo', `host=db password=${secret}`],
  ])('the secret in %s = %s is not recorded', (variable, value) => {
    expect(recorded(variable, value)).not.toContain(secret);
  });

  test('a number is recorded', () => {
    expect(recorded('max_connections', '500')).toContain('500');
  });

  test.each(['kluster.write_pass', 'app.key', 'primary_conninfo'])('diagnostics leave out %s', (name) => {
    expect(shownSettings(`${name} = '${secret}'\n`, 'altered')).not.toContain(secret);
  });

  test('the doctor names kluster.write_pass without its value', () => {
    const findings = harmfulValues(settingRules, [['kluster.write_pass', secret]]);
    expect(findings).toHaveLength(1);
    expect(findings[0]).not.toContain(secret);
  });

  test('diagnostics leave out the value that a reload logs', () => {
    const entry = `2025-01-01 00:00:00.000 UTC [1] LOG:  parameter "app.key" changed to "${secret}"`;
    expect(entryCleaner('postgres')(entry)).not.toContain(secret);
  });
});
