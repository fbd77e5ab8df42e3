import Type from 'typebox';
import { haModes } from '../../../base/core/model.ts';
import { addressList, choice, count, flag, integer, text } from '../../../base/core/parameters/fields.ts';
import { versionPattern } from '../../../base/core/versions/version-order.ts';
import { backupEncryptKey } from '../clusters/backup-key.ts';
import { degradeTime } from '../degrade-time.ts';
import { proxyParameters } from '../clusters/proxy-settings.ts';

const mebibytesMaximum = 16 * 1024 * 1024;

/** `paras` of create_cluster, with the error code that clients know for each rule. */
export const createClusterParas = Type.Object({
  nick_name: Type.Optional(
    text({
      description: 'A name for people, any text. Default: the generated name.',
      maxLength: 120,
      codes: { invalid: 70_005 },
      example: 'orders',
    }),
  ),
  ha_mode: choice(haModes, {
    description:
      'How shards replicate. no_rep: a single server; rbr: semi-synchronous, commits wait for replicas; mgr: a group that elects its primary.',
    codes: { invalid: 70_071 },
    example: 'rbr',
  }),
  shards: count({
    description: 'Number of shards.',
    codes: { invalid: 70_072, range: 70_073 },
    example: '1',
  }),
  nodes: count({
    description: 'Storage nodes per shard: exactly 1 with no_rep, at least 3 with rbr and mgr.',
    codes: { invalid: 70_074, range: 70_075 },
    example: '3',
  }),
  comps: count({
    description: 'Number of compute nodes.',
    codes: { invalid: 70_076, range: 70_077 },
    example: '1',
  }),
  max_storage_size: Type.Optional(
    integer({
      description: 'Maximum size of a storage node, GiB. It is only stored for consoles.',
      unit: 'GiB',
      minimum: 0,
      maximum: 1_000_000,
      codes: { invalid: 70_078 },
      example: '20',
    }),
  ),
  max_connections: Type.Optional(
    integer({
      description: 'Maximum number of client connections of a compute node.',
      minimum: 1,
      maximum: 10_000,
      codes: { invalid: 70_079 },
      example: '100',
    }),
  ),
  cpu_cores: Type.Optional(
    integer({
      description: 'Processor cores that each node may use. Default: no limit.',
      minimum: 1,
      maximum: 1024,
      codes: { invalid: 70_080 },
      example: '8',
    }),
  ),
  cpu_limit_mode: Type.Optional(
    choice(['quota', 'share'], {
      description:
        'quota: a node never uses more than cpu_cores; share: cpu_cores is a weight while the machine is busy. Default: quota.',
      codes: { invalid: 70_005 },
      example: 'quota',
    }),
  ),
  cpu_limit_node: Type.Optional(
    choice(['quota', 'share'], {
      description: 'The old name of cpu_limit_mode.',
      codes: { invalid: 70_005 },
    }),
  ),
  innodb_size: Type.Optional(
    integer({
      description: 'InnoDB buffer pool of a storage node, MiB. Default: depends on dbcfg.',
      unit: 'MiB',
      minimum: 1,
      maximum: mebibytesMaximum,
      codes: { invalid: 70_081, range: 70_082 },
      example: '1024',
    }),
  ),
  shared_buffers: Type.Optional(
    integer({
      description: "PostgreSQL's shared_buffers of each compute node, MiB.",
      unit: 'MiB',
      minimum: 16,
      maximum: 1_048_576,
      codes: { invalid: 70_005 },
      example: '256',
    }),
  ),
  rocksdb_block_cache_size_M: Type.Optional(
    integer({
      description: 'Has no effect: MySQL has no RocksDB.',
      unit: 'MiB',
      minimum: 0,
      maximum: mebibytesMaximum,
      codes: { invalid: 70_005 },
    }),
  ),
  dbcfg: Type.Optional(
    flag({
      description: '1: storage nodes use little memory, about 250 MiB each without innodb_size. Default: 0.',
      codes: { invalid: 70_005 },
      example: '1',
    }),
  ),
  mysql_version: Type.Optional(
    text({
      description:
        'MySQL of the storage nodes, such as 8.4 or 9.7.4. Default: the newest version that the machines share.',
      maxLength: 14,
      pattern: versionPattern.source,
      patternRule: 'must be a version such as 8.4 or 9.7.4',
      codes: { invalid: 70_005 },
    }),
  ),
  fullsync_level: Type.Optional(
    integer({
      description: 'Number of replicas that a commit waits for (rbr), 1 to nodes - 1. Default: 1.',
      minimum: 0,
      maximum: 255,
      codes: { invalid: 70_175 },
      example: '1',
    }),
  ),
  storage_iplists: Type.Optional(
    addressList({
      description: 'Machines for the storage nodes. Default: all running storage machines.',
      codes: { invalid: 70_181 },
    }),
  ),
  computer_iplists: Type.Optional(
    addressList({
      description: 'Machines for the compute nodes. Default: all running computer machines.',
      codes: { invalid: 70_182 },
    }),
  ),
  computer_user: Type.Optional(
    text({
      description: 'Role of the application on the compute nodes. Default: abc.',
      maxLength: 63,
      pattern: '^(?!pg_|kluster)[A-Za-z_][A-Za-z0-9_]*$',
      patternRule: 'must be letters, digits and _, must not begin with a digit, pg_ or kluster',
      codes: { invalid: 70_005 },
      example: 'abc',
    }),
  ),
  computer_password: Type.Optional(
    text({
      description: 'Password of computer_user. Default: a random one; `kluster url` shows it.',
      minLength: 1,
      maxLength: 120,
      pattern: '^[\\x20-\\x7e]+$',
      patternRule: 'must be printable ASCII',
      codes: { invalid: 70_005 },
      secret: true,
    }),
  ),
  ...proxyParameters,
  data_storage_MB: Type.Optional(
    integer({
      description: 'Free disk space that the data of a storage node need, MiB.',
      unit: 'MiB',
      minimum: 0,
      maximum: mebibytesMaximum,
      codes: { invalid: 70_005 },
    }),
  ),
  log_storage_MB: Type.Optional(
    integer({
      description: 'Free disk space that the logs of a storage node need, MiB.',
      unit: 'MiB',
      minimum: 0,
      maximum: mebibytesMaximum,
      codes: { invalid: 70_005 },
    }),
  ),
  conf_degrade_state: Type.Optional(
    choice(['ON', 'OFF'], {
      description: 'ON: if replicas are lost, commits wait for fewer of them after some time. Default: OFF.',
      codes: { invalid: 70_005 },
    }),
  ),
  conf_degrade_time: Type.Optional(degradeTime('Seconds without acknowledgements before degrading.')),
  enable_backup_encrypt: Type.Optional(
    flag({
      description: '1: backups of the cluster are encrypted. Default: 1 with backup_encrypt_key, else 0.',
      codes: { invalid: 70_005 },
      example: '1',
    }),
  ),
  backup_encrypt_key: Type.Optional(backupEncryptKey),
});

export type CreateClusterParas = Type.Static<typeof createClusterParas>;

export const createClusterExample = {
  nick_name: 'my_nick_name',
  ha_mode: 'mgr',
  shards: '1',
  nodes: '3',
  comps: '1',
  max_storage_size: '20',
  max_connections: '6',
  cpu_cores: '8',
  innodb_size: '1024',
  rocksdb_block_cache_size_M: '1024',
  dbcfg: '1',
  fullsync_level: '1',
  install_proxysql: '0',
  storage_iplists: ['192.168.0.2', '192.168.0.3'],
  computer_iplists: ['192.168.0.1'],
};
