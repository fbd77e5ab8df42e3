import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { machineKeys, machineKeysText } from '../../../../base/core/trust/machine-keys.ts';
import { sealFor } from '../../../../base/core/trust/sealed-letter.ts';
import { eachMachine } from '../../../../control/ha/act/each-machine.ts';
import type { Step, StepContext } from '../../../../control/jobs/plan.ts';
import type { Services, SilentMachine } from '../../../../control/jobs/services.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { namesOf, refuseServing } from '../../../../control/missions/nodes/silent-machines.ts';

const deadlineMs = 600_000;

/**
 * Gives all machines their present keys once more, which changes nothing. It fails where new keys would fail: a machine
 * without them would be lost for the managers.
 */
export const tryMachineKeys: Step<Services> = {
  kind: 'step',
  key: 'check',
  title: 'check that all machines can get new keys',
  deadlineMs,
  retry: restartRetry,
  async run(context) {
    await giveKeys(context, context.services.machineSecret.present);
    return null;
  },
};

/** Agents accept the new keys beside the present ones, until a manager uses the new ones. So no request fails. */
export const giveMachineKeys = (former: string): Step<Services> => ({
  kind: 'step',
  key: 'machines',
  title: 'give all machines new keys',
  deadlineMs,
  retry: restartRetry,
  async run(context) {
    const { services, signal } = context;
    const silent = await giveKeys(context, await services.machineSecret.choose(former, signal));
    if (silent.length > 0)
      await context.note(
        `${namesOf(silent)} did not answer, so the old keys remain there. Invite the machine again: kluster machine invite ADDRESS`,
      );
    return null;
  },
});

export const useMachineKeys = (former: string): Step<Services> => ({
  kind: 'step',
  key: 'use_machine_keys',
  title: 'end the old keys of all machines',
  deadlineMs,
  retry: restartRetry,
  async run({ services, signal }) {
    await services.machineSecret.adopt(former, signal);
    // An agent refuses the old keys from the first request with the new ones on.
    await eachMachine(services.catalog, signal, async (machine) => {
      await services.agents.of(machine).about({ signal });
    });
    return null;
  },
});

/**
 * @param secret from which the keys follow
 * @returns the machines whose agents do not answer
 * @throws KlusterError agent_unreachable when database servers run on such a machine
 */
async function giveKeys(
  { services, signal }: Pick<StepContext<Services>, 'services' | 'signal'>,
  secret: string,
): Promise<readonly SilentMachine[]> {
  const { agents, catalog, installationSecret } = services;
  const known = await catalog.database.read((sql) => catalog.knownKeys.all(sql), signal);
  const silent = await eachMachine(catalog, signal, async (machine) => {
    const { hostaddr } = machine;
    const agent = agents.of(machine);
    const publicKey = known.get(hostaddr) ?? (await agent.identity({ signal })).publicKey;
    const keys = machineKeys(secret, hostaddr, [], installationSecret);
    const letter = sealFor(publicKey, 'machine-keys', machineKeysText(keys));
    await agent.addKeys(letter, { signal }).catch((error: unknown) => {
      throw refusal(hostaddr, error);
    });
  });
  refuseServing(silent, 'Nobody could manage them any more');
  return silent;
}

/** Agents of earlier versions cannot get keys, and a machine that was set up anew cannot read them. */
const refusal = (hostaddr: string, error: unknown): unknown =>
  error instanceof KlusterError && error.kind === 'bad_request'
    ? new KlusterError(
        'agent_refused',
        `${hostaddr} cannot get new keys: ${error.message}. Update its agent. If the machine was set up anew, also run \`kluster machine invite ${hostaddr}\``,
        { cause: error },
      )
    : error;
