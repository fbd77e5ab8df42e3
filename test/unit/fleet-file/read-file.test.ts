import { describe, expect, test } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { savedText } from '../../../src/base/core/saved-text.ts';
import { storageRequest, vaultAddress } from '../../../src/base/vault/address.ts';
import { shownParas } from '../../../src/control/jobs/secrets.ts';
import { creationOf } from '../../../src/control/missions/shapes/creation.ts';
import { shapeChanges } from '../../../src/control/missions/shapes/shape-changes.ts';
import type { Shape } from '../../../src/control/missions/shapes/shape.ts';
import { Problems } from '../../../src/features/fleet-file/core/problems.ts';
import { withoutSecrets } from '../../../src/features/fleet-file/core/storage-secrets.ts';
import { readYaml, writeYaml } from '../../../src/features/fleet-file/core/yaml-tree.ts';
import {
  compareBackups,
  newClusterBackups,
} from '../../../src/features/fleet-file/missions/compare-backups.ts';
import { compareVariables } from '../../../src/features/fleet-file/missions/compare-variables.ts';
import { secretsFor } from '../../../src/features/fleet-file/missions/compare-storages.ts';
import { applyParas } from '../../../src/features/fleet-file/missions/parameters.ts';
import { readFleetFile } from '../../../src/features/fleet-file/missions/read-file.ts';
import { readSecrets } from '../../../src/features/fleet-file/missions/read-secrets.ts';
import { wantedShape } from '../../../src/features/fleet-file/missions/wanted-shape.ts';

const plain = `clusters:
  shop:
    ha_mode: rbr
    shards: 2
    nodes: 3
    comps: 1
    mysql_version: 9.10
    dbcfg: true
    innodb_size: 1024
    variables:
      storage:
        max_binlog_cache_size: 18446744073709547520
    backup:
      window: 01:00:00-02:30:00
      days: 14
`;

const texts = ({ violations }: Pick<Problems, 'violations'>): readonly string[] =>
  violations.map(({ field, value, rule }) => `${field} is ${value ?? 'missing'}: ${rule}`);

async function read(text: string, have?: Shape) {
  const problems = new Problems();
  const file = await readFleetFile(text, problems).catch((error: unknown) => {
    if (!(error instanceof KlusterError)) throw error;
    return { clusters: [] };
  });
  const clusters = file.clusters.map((one) => ({
    name: one.name,
    backup: one.backup,
    ...wantedShape(one, have, problems),
  }));
  return { clusters, problems: texts(problems) };
}

test('values are read as they are written', async () => {
  const { clusters, problems } = await read(plain);
  const shard = { nodes: 3, variables: new Map([['max_binlog_cache_size', '18446744073709547520']]) };
  expect(problems).toEqual([]);
  expect(clusters).toEqual([
    {
      name: 'shop',
      settings: { ha_mode: 'rbr', comps: 1, mysql_version: '9.10', dbcfg: true, innodb_size: 1024 },
      shards: [shard, shard],
      variables: new Map(),
      backup: { window: '01:00:00-02:30:00', days: 14 },
    },
  ]);
});

test.each([
  ['a byte order mark', `\uFEFF${plain}`],
  ['CRLF', plain.replaceAll('\n', '\r\n')],
  ['CR', plain.replaceAll('\n', '\r')],
  ['UTF-16', savedText(Buffer.from(`\uFEFF${plain}`, 'utf16le'))],
  ['comments and spaces', `# ours\n\n${plain.replaceAll('\n', '  # why\n\n')}`],
  ['marks of documents', `%YAML 1.1\n---\n${plain}---\n`],
  [
    'units',
    plain.replace('1024', '1G').replace('days: 14', 'days: 2w').replace('01:00:00-02:30:00', '1:00 - 2:30'),
  ],
  ['other words', plain.replace('true', 'Yes').replace('rbr', 'RBR').replace('max_binlog', 'MAX_BINLOG')],
  ['numbers as text', plain.replaceAll(/: ([\d.]+)$/gm, ': "$1"')],
  ['a list for the shards', plain.replace('nodes: 3', 'nodes: [3, 3]')],
  [
    'anchors',
    `x-common: &common { ha_mode: rbr, shards: 5, x: &n 3 }\nx-c: &c { shards: 7 }\n${plain}`
      .replace('nodes: 3', 'nodes: *n')
      .replace('    comps', '    <<: [*c]\n    comps'),
  ],
  [
    'a merge',
    `x-common: &common { ha_mode: rbr, comps: 9 }\n${plain.replace('ha_mode: rbr', '<<: *common')}`,
  ],
])('a file with %s gives the same', async (_what, text) => {
  expect(await read(text)).toEqual(await read(plain));
});

const have: Shape = {
  settings: { ha_mode: 'rbr', comps: 2, fullsync_level: 1, dbcfg: true, cpu_cores: 2, innodb_size: 512 },
  shards: [3, 4].map((nodes) => ({ nodes, conf_degrade_state: 'OFF', conf_degrade_time: 25 })),
};

test('one error names all lines', async () => {
  const { problems } = await read(
    `cluster: {}
clusters:
  shop:
    ha_mode: mgr
    shard: 2
    nodes: [1, 3, 3]
    comps: 1
    comps: 2
    innodb_size: much
    computer_password: hunter2
    variables:
      storage:
        sync_binlog: 0
        innodb_buffer_pool_size: 1G
        wait_timeout:
        sql_mode: ""
        SQL_MODE: ANSI
      shards:
        3: { sql_mode: ANSI }
      computer:
        primary_conninfo: host=a
    backup: daily
`,
    have,
  );
  expect(problems).toEqual(
    [
      /^line 1: cluster is unknown: did you mean clusters/,
      /^line 4: clusters.shop.ha_mode is "mgr": no job can change it/,
      /^line 5: clusters.shop.shard is unknown: did you mean shards/,
      /^line 6: .* is a list of 3: must be one value, or a list for 2 shards/,
      /^line 6: .* is 1: must be at least 2/,
      /^line 8: comps is repeated: line 7/,
      /^line 9: .* is "much": must be a whole number of MiB/,
      /^line 10: .*computer_password is a secret: remove it/,
      /^line 13: .*acknowledged writes could be lost/,
      /^line 14: .*give innodb_size/,
      /^line 15: .* is missing: write ""/,
      /^line 17: .* is repeated: line 16/,
      /^line 19: .*must be a number from 1 to 2/,
      /^line 21: .*may be a secret/,
      /^line 22: clusters.shop.backup is a text/,
    ].map((pattern) => expect.stringMatching(pattern)),
  );
  expect(problems.join()).not.toMatch(/hunter2|host=a/);
});

test.each([
  ['', /^line 1: clusters is missing: the file is empty/],
  ['# only this\n', /the file is empty/],
  ['clusters:\n\tshop: {}\n', /^line 2 is not valid YAML: Tabs/],
  ['clusters: {}\n---\nclusters: {}\n', /^line 3 is in a second document/],
  ['clusters: &a\n  shop: *a\n', /^line 2 is an unknown alias/],
  ['clusters:\n  shop: { comps: !env N }\n', /^line 2 is tagged/],
  ['backup_storages:\n  s: { stype: s3, user_name: AKIA }\n', /user_name is a secret/],
  ['clusters:\n  - shop\n', /^line 1: clusters is a list/],
  [savedText(Buffer.from('clusters:\n  caf\u00e9: {}\n', 'latin1')), /^line 2 is in an unknown encoding/],
])('%j is refused', async (text, expected) => {
  expect((await read(text)).problems[0]).toMatch(expected);
});

test('every name and value that is written is read again', async () => {
  const values = [
    '',
    'null',
    '~',
    '<<',
    'no',
    '007',
    'a: b',
    ' a ',
    '#',
    '"$user", public',
    '*',
    'a\nb',
    '\u001b',
    '商店',
    '- a',
  ];
  const problems = new Problems();
  const tree = await readYaml(
    await writeYaml(new Map(values.map((value) => [value, value])), 'heading'),
    problems,
  );
  expect(tree).toEqual(new Map(values.map((value) => [value, { line: expect.any(Number), value }])));
  expect(texts(problems)).toEqual([]);
});

describe('secrets', () => {
  test('an unknown key is not repeated with the value that lacks its colon', async () => {
    const { problems } = await read('clusters:\n  shop: { comps: 1, secret_key hunter22 }');
    expect(problems).toEqual([expect.stringContaining('line 2: clusters.shop.secret_key… is unknown')]);
  });

  test.each([
    'clusters:\n  shop: { computer_password: *hunter2 }',
    'clusters:\n  shop: { computer_password: "hunter2\\q" }',
    'clusters:\n  shop: { computer_password hunter2 }',
    'clusters:\n  shop: { computer_password: hunter2\u00e9 }',
    'clusters:\n  shop: hunter2',
  ])('the error about %j does not repeat them', async (text) => {
    const problems = new Problems({ isSecret: true });
    await readSecrets(text, problems);
    expect(texts(problems).join()).toMatch(/^line 2 of the secrets/);
    expect(texts(problems).join()).not.toContain('hunter2');
  });

  test.each([
    'passwd: hunter2',
    'backup_encrypt_key: hunter2',
    'app.salt: hunter2',
    'computer: { jit: no, app.salt: hunter2 }',
    '"app.salt" : hunter2',
    '"app\\x2esalt": hunter2',
    's: { stype: S3, user_name: hunter2 }',
    'hostaddr: sftp://a:hunter2@h',
  ])('a file with %s is not recorded', (line) => {
    expect(JSON.stringify(shownParas(applyParas, { fleet: `${plain}      ${line}` }))).not.toContain(
      'hunter2',
    );
    expect(shownParas(applyParas, { fleet: plain })).toEqual({ fleet: plain });
  });

  const server = { hostaddr: 'fd00::1', path: '/b', user_name: 'ann', passwd: 'hunter2' };
  test.each([
    { stype: 'S3', bucket: 'pail', tls: false, port: 80 },
    { stype: 'SSH', host_key: 'a'.repeat(43) },
  ] as const)('the stored password of $stype stays with its server', (request) => {
    const address = vaultAddress({ ...server, ...request });
    const stored = storageRequest(address);
    expect(vaultAddress({ ...stored, stype: request.stype })).toEqual(address);
    const present = { name: 'a', type: request.stype, address };
    const open = withoutSecrets(request.stype, stored);
    const secrets = { passwd: 'hunter2', ...(request.stype === 'S3' && { user_name: 'ann' }) };
    expect({ ...open, ...secrets }).toEqual(stored);
    expect(Object.keys(open).filter((key) => key in secrets)).toEqual([]);
    expect(secretsFor({ ...open, path: '/c' }, present)).toEqual(secrets);
    expect(secretsFor({ ...stored, hostaddr: 'fd00::2' }, present)).toEqual({});
  });
});

describe('changes', () => {
  const wanted = async (lines: string, shape?: Shape) =>
    (await read(`clusters: { shop: { ${lines} } }`, shape)).clusters[0] ?? expect.fail('no cluster');

  test('what is left out stays', async () => {
    expect(shapeChanges(have, await wanted('', have))).toEqual([]);
  });

  test('removals come first, and new nodes get the new sizes', async () => {
    const changes = shapeChanges(
      have,
      await wanted('shards: 4, nodes: [4, 3, 3, 3], comps: 1, innodb_size: 1G, comp_cpu_cores: 0', have),
    );
    expect(changes.map(({ removes, title }) => `${removes === true ? '-' : ''}${title}`)).toEqual([
      '-remove one of 2 compute nodes',
      '-remove one of the 4 nodes of shard 2',
      'change innodb_size from 512M to 1G',
      'change the processors of compute nodes from 2 cores (quota) to no limit (quota)',
      'add 2 shards with 3 nodes',
      'add 1 node to the 3 of shard 1',
    ]);
  });

  test('each change of a number knows the number before it', async () => {
    const changes = shapeChanges(have, await wanted('shards: 4, nodes: [4, 2, 3, 4], comps: 1', have));
    expect(changes.map(({ jobType, count }) => `${jobType} ${String(count)}`)).toEqual([
      'delete_comp 2',
      'delete_node 4',
      'delete_node 3',
      'add_shards 2',
      'add_shards 3',
      'add_nodes 3',
    ]);
  });

  test('the own limit of the compute nodes goes only as a removal', async () => {
    const own = { ...have, settings: { ...have.settings, comp_cpu_cores: 1 } };
    expect(shapeChanges(own, await wanted('cpu_cores: 2', own))).toMatchObject([
      { removes: true, paras: { machine_type: 'computer', cpu_cores: 2 } },
    ]);
    expect(shapeChanges(own, await wanted('cpu_cores: 2, comp_cpu_cores: 1', own))).toEqual([]);
    expect(shapeChanges(own, await wanted('', own))).toEqual([]);
  });

  test('the limit of the compute nodes is asked for by its own key', async () => {
    expect(shapeChanges(have, await wanted('comp_cpu_cores: 3', have))).toMatchObject([
      { subject: 'comp_cpu_cores' },
    ]);
  });

  test('a new shard loses the variables that it would get from the others, if the file lacks them', async () => {
    const shards = [[nodeWith({ a: '1' })], [nodeWith({ a: '1' })]];
    const changes = compareVariables(
      await wanted('shards: 3', have),
      { shards, comps: [], silences: [] },
      { meaning: (_type, _name, value) => value, earlier: [] },
    );
    expect(changes.map(({ title }) => title)).toEqual(['reset a of the storage nodes']);
  });

  test('a shorter retention is a removal, and a longer one does not wait for it', () => {
    const changes = compareBackups({ days: 3, backups: 5 }, newClusterBackups);
    expect(changes.map(({ paras, removes }) => [paras, removes])).toEqual([
      [{ days: 7, backups: 5 }, undefined],
      [{ days: 3, backups: 5 }, true],
    ]);
    expect(changes[1]?.title).toContain('3 days instead of 7');
  });

  const nodeWith = (values: Record<string, string>) => {
    const all = new Map(Object.entries(values));
    return { node: { hostaddr: '', port: 0 }, all, own: all, secret: [], sizes: [] };
  };

  test('what an export leaves out is not reset, and a new compute node needs no variables', async () => {
    const shape = await wanted('comps: 3, variables: { computer: { jit: off } }', have);
    const comps = [
      nodeWith({ jit: 'off', a: '1', b: '1', c: '1' }),
      nodeWith({ jit: 'off', a: '1', b: '2' }),
    ];
    const changes = compareVariables(
      shape,
      { shards: [[nodeWith({ d: '1' }), nodeWith({})], [nodeWith({})]], comps, silences: [] },
      { meaning: (_type, _name, value) => value, earlier: shapeChanges(have, shape) },
    );
    expect(changes.map(({ title }) => title)).toEqual(['reset a of the compute nodes']);
  });

  test('a new cluster gets afterwards what create_cluster cannot make', async () => {
    const shape = await wanted('shards: 2, nodes: [2, 4], cpu_cores: 0.5');
    const { paras, changes } = creationOf({
      ...shape,
      settings: { ...shape.settings, ha_mode: 'rbr', comps: 1 },
    });
    expect(paras).toEqual({ ha_mode: 'rbr', shards: 2, nodes: 3, comps: 1 });
    expect(changes.map(({ jobType }) => jobType)).toEqual([
      'delete_node',
      'resize_cluster',
      'resize_cluster',
      'add_nodes',
    ]);
    expect(changes.filter(({ removes }) => removes)).toEqual([]);
  });
});
