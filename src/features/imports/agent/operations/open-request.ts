import { parseBody } from '../../../../agent/bodies.ts';
import type { SqlAddress } from '../../../../base/engines/sql.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { ImportAccounts, type ImportRequest } from '../../core/import-request.ts';
import type { SourceAddress } from '../../../../base/core/imports/source-address.ts';
import { unsealSource } from '../../engines/postgres/source-connection.ts';

export interface OpenedRequest {
  readonly source: SourceAddress;
  /** The database on each compute node, for its superuser. */
  readonly comps: readonly SqlAddress[];
  readonly logAccount: ImportAccounts['log'];
}

/** @param secret that of the agent */
export function openRequest(secret: string, request: ImportRequest): OpenedRequest {
  const { sealedAccounts, sealedSource, comps, database } = request;
  const accounts = parseBody(
    ImportAccounts,
    JSON.parse(unseal(secret, 'operation-passwords', sealedAccounts)),
  );
  return {
    source: unsealSource(secret, sealedSource),
    comps: comps.map((comp) => ({ ...comp, ...accounts.compute, database })),
    logAccount: accounts.log,
  };
}
