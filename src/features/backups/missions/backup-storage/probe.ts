import { KlusterError, errorText } from '../../../../base/core/errors/kluster-error.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { VaultAddress } from '../../../../base/vault/address.ts';
import { requireSameStorage } from './same-storage.ts';

/** In ms; a storage that does not answer is retried for about a minute before the step fails. */
const deadlineMs = 180_000;

/**
 * Every storage machine writes, reads and deletes a test object, because backups are stored directly from the
 * machines with the data. All of them must see what the manager writes there.
 */
export function probeStep(name: string, address: VaultAddress): Step<Services> {
  return {
    kind: 'step',
    key: 'probe',
    title: `test ${name} from every storage machine`,
    deadlineMs,
    async run(context) {
      const { services, signal } = context;
      const { database, machines } = services.catalog;
      const found = await database.read((sql) => machines.list(sql, { machineType: 'storage' }), signal);
      if (found.length === 0)
        throw new KlusterError('machine_not_found', `there is no storage machine that could use ${name}`);
      const outcomes = await Promise.allSettled(
        found.map((machine) => {
          const agent = services.agents.of(machine);
          return agent.probeVault(agent.seal('vault-address', JSON.stringify(address)), { signal });
        }),
      );
      const failures = outcomes.flatMap((outcome) =>
        outcome.status === 'rejected' ? [outcome.reason as unknown] : [],
      );
      const [first] = failures;
      if (first === undefined) {
        await requireSameStorage(context, { name, address }, found);
        return null;
      }
      const kind = first instanceof KlusterError ? first.kind : 'vault_refused';
      throw new KlusterError(kind, failures.map(errorText).join('; '), { cause: first });
    },
  };
}
