import Type, { type Static } from 'typebox';
import { BackupDescription } from '../../../base/core/backups/description.ts';

// What manager and agent exchange in the operations on backups.

/** A VaultAddress as encrypted JSON. */
export const SealedAddress = Type.String({ maxLength: 100_000, pattern: '^[\\w-]+$' });

/** Place of a shard's backups, as used in requests. */
export const BackupPlace = Type.Object({
  sealedAddress: SealedAddress,
  folder: Type.String({ minLength: 1, maxLength: 200 }),
  /** 32 bytes in base64url, encrypted; null if the backups are not encrypted. */
  sealedKey: Type.Union([Type.String({ maxLength: 1000, pattern: '^[\\w-]+$' }), Type.Null()]),
});

export const ImageNames = Type.Array(Type.Object({ folder: Type.String(), image: Type.String() }));

/** What is kept there: see `Retention`. */
export const Retained = Type.Object({
  days: Type.Number({ minimum: 0 }),
  images: Type.Integer({ minimum: 1 }),
});

/** State of the archive, in `facts` of the operation's progress. */
export const ArchiveFacts = Type.Object({
  /** All stored transactions. */
  gtids: Type.String(),
  /** Time of the latest stored commit, in µs since 1970. */
  committedAt: Type.Number(),
  /** Transactions that were deleted before they were stored, and that are in no image. */
  missing: Type.String(),
  /** All commits of the shard up to this time are stored, in ms since 1970; 0: none. */
  storedAt: Type.Number(),
  /** Why storing fails at the moment; empty without an error. */
  error: Type.String(),
});

/** Description of one cluster in a backup storage. */
export const FoundBackups = Type.Object({
  folder: Type.String(),
  /** Null if it cannot be read; then `reason` says why. */
  description: Type.Union([BackupDescription, Type.Null()]),
  reason: Type.String(),
  /** Key and lock, both in base64, as encrypted JSON; null without a key. */
  sealedKey: Type.Union([Type.String(), Type.Null()]),
});
export type FoundBackups = Static<typeof FoundBackups>;

export const FoundKey = Type.Object({ key: Type.String(), lock: Type.String() });

/** Result of the test restore of an image. */
export const TriedImage = Type.Object({
  tables: Type.Integer({ minimum: 0 }),
  /** Number of tables whose rows were compared with those of the running server. */
  compared: Type.Optional(Type.Integer({ minimum: 0 })),
  seconds: Type.Number(),
});
export type TriedImage = Static<typeof TriedImage>;

/** Result of the operation: errors of definitions that could not be copied, and mapped tables, which get no rows. */
export const CopiedTables = Type.Object({ complaints: Type.Array(Type.String()) });
