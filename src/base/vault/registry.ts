import { directoryKind } from './directory/kind.ts';
import { hdfsKind } from './hdfs/kind.ts';
import { s3Kind } from './s3/kind.ts';
import { sftpKind } from './sftp/kind.ts';

/** All kinds of backup storages. */
export const storageKinds = [hdfsKind, s3Kind, sftpKind, directoryKind] as const;
