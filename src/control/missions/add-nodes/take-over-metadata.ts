import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { instanceId } from '../../../base/core/ids.ts';
import { isJsonObject } from '../../../base/core/json.ts';
import { machineKey } from '../../../base/core/trust/machine-keys.ts';
import { resealed } from '../../../base/core/trust/reseal.ts';
import { generatePassword } from '../../../base/core/trust/seal.ts';
import { accountStatements } from '../../../base/engines/mysql/accounts/accounts.ts';
import { serverVersion } from '../../../base/engines/mysql/server-version.ts';
import { mysqlDialect } from '../../../base/engines/mysql/dialect.ts';
import { quoteAccount } from '../../../base/engines/mysql/session/quote.ts';
import type { Step, StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { restartRetry } from '../nodes/instances.ts';
import { metadataSizing } from './metadata-sizing.ts';

/**
 * Makes the only metadata server the first node of the metadata cluster. From then on its agent supervises
 * it, and its record is stored outside of it. The server and its clients are not interrupted. There is no
 * undo, because a cluster with one node works like the single server.
 */
export function takeOverMetadata(): Step<Services> {
  return {
    kind: 'step',
    key: 'take_over',
    title: 'let the agent of its machine supervise the metadata server',
    deadlineMs: 120_000,
    retry: restartRetry,
    async run(context) {
      const { catalog, metadata } = context.services;
      if ((await catalog.metadataCluster.read(context.signal)) === undefined) await takeOver(context);
      await metadata.letGo();
      return null;
    },
  };
}

async function takeOver({ services, signal }: StepContext<Services>): Promise<void> {
  const { catalog, agents, metadata } = services;
  const { at, machine } = await catalog.database.read(async (sql) => {
    const [first] = await catalog.metadataNodes.list(sql);
    const machines = await catalog.machines.list(sql);
    return { at: first, machine: machines.find(({ hostaddr }) => hostaddr === first?.hostaddr) };
  }, signal);
  const record = await metadata.instanceRecord();
  if (at === undefined || machine === undefined || record === null)
    throw new KlusterError('metadata', 'this manager does not supervise the metadata server');
  const replication = { user: 'kluster_replication', password: generatePassword() };
  await catalog.database.define(async (session) => {
    const dialect = mysqlDialect(await serverVersion(session));
    // An earlier attempt may have ended before the account's password was recorded.
    await session.query(`DROP USER IF EXISTS ${quoteAccount(replication.user, '%')}`);
    for (const statement of accountStatements({ purpose: 'replication', ...replication }, dialect))
      await session.query(statement);
  }, signal);
  const { agentPort } = machine;
  // The manager has encrypted it for itself.
  const own = machineKey(services.machineSecret.present, at.hostaddr);
  const readable = resealed(record, services.installationSecret, own);
  if (!isJsonObject(readable)) throw new Error('a record stays a record');
  await agents.of({ hostaddr: at.hostaddr, agentPort }).takeOver(readable, { signal });
  await catalog.metadataCluster.found(
    {
      machineId: machine.id,
      instanceId: instanceId(metadata.instanceId),
      hostaddr: at.hostaddr,
      port: at.port,
      agentPort,
      memoryMb: metadataSizing.storage.memoryMb,
    },
    { accounts: { ...metadata.accounts, replication }, epoch: catalog.database.epoch ?? 0 },
    signal,
  );
}
