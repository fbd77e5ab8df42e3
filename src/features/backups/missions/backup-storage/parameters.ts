import Type from 'typebox';
import { isPlainServer } from '../../../../base/core/parameters/address.ts';
import { choice, flag, hostAddress, port, text } from '../../../../base/core/parameters/fields.ts';
import { storageTypes } from '../../../../base/vault/address.ts';
import { storageKinds } from '../../../../base/vault/registry.ts';

/** The API has only one error code for all invalid parameters of a backup storage. */
const codes = { invalid: 70_101 };

export const storageName = text({
  description: 'Name of the backup storage.',
  // The name is part of a lock name, which has at most 255 characters.
  maxLength: 200,
  codes,
  example: 'backups',
});

export const forgetTableCopies = Type.Optional(
  flag({
    description:
      '1: also if fetch-table loses copies that logical_backup has made. Their files stay, and daily copies go on. Default: 0.',
    codes,
    example: '0',
  }),
);

export const backupStorageParas = Type.Object({
  name: storageName,
  stype: choice(storageTypes, {
    description: `${storageKinds.map(({ meaning }) => meaning).join('; ')}.`,
    codes: { missing: 70_101, invalid: 70_203 },
    example: 'LOCAL',
  }),
  hostaddr: Type.Optional(
    hostAddress({
      description:
        'The server: host, host:port, or a URL such as https://host:port/bucket/path. Not for directories.',
      form: 'storage server',
      secretUnless: isPlainServer,
      codes,
      example: '192.168.0.135',
    }),
  ),
  port: Type.Optional(
    port({
      description: 'Port of the server. Default: 22 for SSH, 443 for S3 and CEPH, 9870 (WebHDFS) for HDFS.',
      codes,
    }),
  ),
  standby_hostaddr: Type.Optional(
    hostAddress({
      form: 'standby server',
      secretUnless: isPlainServer,
      description: 'For HDFS with two NameNodes: address of the other one.',
      codes,
      example: '192.168.0.136',
    }),
  ),
  standby_port: Type.Optional(
    port({ description: 'Port of the other NameNode. Default: the same as `port`.', codes }),
  ),
  path: Type.Optional(
    text({
      description:
        'Directory for the backups. Required for directories and SSH. Default: /kluster for HDFS, the whole bucket for S3 and CEPH.',
      maxLength: 1000,
      pattern: '^(?!.*(?:^|/)\\.\\.(?:/|$))[^\\x00-\\x1f]*$',
      patternRule: 'must be a path without ".."',
      codes,
      example: '/srv/backups',
    }),
  ),
  bucket: Type.Optional(text({ description: 'Bucket, for S3 and CEPH.', maxLength: 255, codes })),
  region: Type.Optional(
    text({ description: 'Region, for S3 and CEPH. Default: us-east-1.', maxLength: 64, codes }),
  ),
  tls: Type.Optional(
    flag({
      description: '1: use HTTPS for S3, CEPH or HDFS. Default: 1 for S3 and CEPH, 0 for HDFS.',
      codes,
    }),
  ),
  user_name: Type.Optional(
    text({
      description:
        'Account on the server; the access key for S3 and CEPH. Default: kluster for HDFS, the credentials of each machine for S3 and CEPH.',
      maxLength: 128,
      codes,
    }),
  ),
  passwd: Type.Optional(
    text({
      description: 'Password of the account; the secret key for S3 and CEPH.',
      maxLength: 1000,
      codes,
      secret: true,
    }),
  ),
  private_key: Type.Optional(
    text({
      description: 'For SSH: private key instead of a password, in PEM or OpenSSH format.',
      maxLength: 20_000,
      codes,
      secret: true,
    }),
  ),
  host_key: Type.Optional(
    text({
      description: 'For SSH: SHA-256 fingerprint of the host key, as `ssh-keygen -l -f` prints it.',
      maxLength: 60,
      pattern: '^(SHA256:)?[A-Za-z0-9+/]{43}$',
      patternRule: 'must be SHA256: and 43 characters',
      codes,
    }),
  ),
});

export type BackupStorageParas = Type.Static<typeof backupStorageParas>;
