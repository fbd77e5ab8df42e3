import { KlusterError } from '../../../src/base/client/index.ts';

export const needsSignIn = (error: unknown): boolean =>
  error instanceof KlusterError && error.kind === 'unauthorized';
