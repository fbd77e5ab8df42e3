import Type from 'typebox';
import { versionPattern } from '../core/versions/version-order.ts';

/** Common parts of instance settings. The agent checks rules that JSON Schema cannot express. */
export const portNumber = Type.Integer({ minimum: 1, maximum: 65_535 });
/** A base directory of the machine. Each instance creates a directory in it, named by its id. */
export const baseDirectory = Type.String({ minLength: 2, maxLength: 1_000 });
export const ipAddress = Type.String({ minLength: 2, maxLength: 45 });

export const cpuLimit = Type.Object({
  cores: Type.Number({ minimum: 0.01, maximum: 10_000 }),
  mode: Type.Union([Type.Literal('quota'), Type.Literal('share')]),
});

/** Account[] as encrypted JSON. */
export const sealedAccounts = Type.String({ minLength: 1, maxLength: 20_000, pattern: '^[\\w-]+$' });

export const versionNumber = Type.String({ pattern: versionPattern.source });

/** Fields that every engine has. */
export const instanceFields = {
  hostaddr: ipAddress,
  port: portNumber,
  datadir: baseDirectory,
  labels: Type.Record(Type.String({ maxLength: 64 }), Type.String({ maxLength: 256 }), {
    maxProperties: 32,
  }),
  cpuLimit: Type.Optional(cpuLimit),
  version: Type.Optional(versionNumber),
  sealedAccounts,
};

/** Fields of engines with data. */
export const databaseFields = {
  profile: Type.Union([Type.Literal('normal'), Type.Literal('small')]),
  maxConnections: Type.Optional(Type.Integer({ minimum: 10, maximum: 100_000 })),
};

/** See `InstanceSize`. The specification of each engine says which members it has, and their ranges. */
export const instanceSize = Type.Object({
  maxConnections: Type.Optional(Type.Integer()),
  bufferPoolMb: Type.Optional(Type.Integer()),
  redoMb: Type.Optional(Type.Integer()),
  sharedBuffersMb: Type.Optional(Type.Integer()),
  poolSize: Type.Optional(Type.Integer()),
});
