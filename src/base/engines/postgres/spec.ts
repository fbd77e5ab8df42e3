import Type, { type Static } from 'typebox';
import { databaseFields, instanceFields } from '../instance-spec.ts';

/** Settings for a compute node. Its only account has the purpose `management` and is the superuser. */
export const postgresSpec = Type.Object({
  engine: Type.Literal('postgres'),
  ...instanceFields,
  ...databaseFields,
  /** In MiB; default: depends on the profile. */
  sharedBuffersMb: Type.Optional(Type.Integer({ minimum: 16, maximum: 1_048_576 })),
});

export type PostgresInstanceSpec = Readonly<Static<typeof postgresSpec>>;
