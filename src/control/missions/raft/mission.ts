import Type from 'typebox';
import { violationsError, type Violation } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, sameAddress, type HostPort } from '../../../base/core/model.ts';
import { choice, metadataKeyword, text } from '../../../base/core/parameters/fields.ts';
import { defineMission } from '../../jobs/mission.ts';
import { serial } from '../../jobs/plan.ts';
import type { ManagerPeer, Services } from '../../jobs/services.ts';
import { addSteps, removeSteps, transferStep } from './steps.ts';
import { whyKept } from './why-kept.ts';

/** An optional last number was an index of managers at the same address; it is accepted and ignored. */
const managerAddress = {
  maxLength: 270,
  pattern: '^[A-Za-z0-9]([A-Za-z0-9.:-]*[A-Za-z0-9])?:[0-9]{1,5}(:[0-9]{1,5})?$',
  patternRule: 'must be ip:port or ip:port:index, with the port of the API or of the consensus',
  form: 'ip:port',
  example: '127.0.0.1:35001',
} as const;

const raftParas = Type.Object(
  {
    task_type: choice(['transfer_leader', 'add_peer', 'remove_peer'], {
      description: 'What to do.',
      codes: { missing: 70_190, invalid: 70_191 },
      example: 'transfer_leader',
    }),
    target_leader: Type.Optional(
      text({
        ...managerAddress,
        description: 'transfer_leader: the new leader.',
        codes: { invalid: 70_196 },
      }),
    ),
    peer: Type.Optional(
      text({
        ...managerAddress,
        description: 'add_peer, remove_peer: the manager to add or remove.',
        codes: { invalid: 70_199 },
      }),
    ),
  },
  { [metadataKeyword]: { codes: { invalid: 70_189 } } },
);

type RaftParas = Type.Static<typeof raftParas>;

/**
 * Parses `10.0.0.1:35001` or `10.0.0.1:35001:0`. After an IPv6 address no index is accepted, because it would
 * look like the port.
 */
function namedManager(address: string): HostPort {
  const parts = address.split(':');
  const [hostaddr = '', port = ''] =
    parts.length <= 3 ? parts : [parts.slice(0, -1).join(':'), parts.at(-1) ?? ''];
  return { hostaddr, port: Number(port) };
}

const manager = Type.Object({
  hostaddr: Type.String(),
  port: Type.Integer(),
  channelPort: Type.Integer(),
  consensusPort: Type.Integer(),
});

/** Changes the leader or the members of the managers' group. */
export const raftMission = defineMission<Services>()({
  jobType: 'raft_mission',
  aliases: [],
  touches: 'installation',
  priority: 'urgent',
  summary: 'Change the leader of the managers, or add or remove a manager',
  paras: raftParas,
  prepared: Type.Object({ manager }),
  example: { task_type: 'transfer_leader', target_leader: '127.0.0.1:35001' },
  doneText: 'OK',
  async admit(services, paras) {
    const field = fieldOf(paras);
    const address = paras[field];
    if (address === undefined) {
      const code = field === 'peer' ? 70_194 : 70_192;
      return refused({ field, value: undefined, rule: `${paras.task_type} needs it`, code });
    }
    const found = await findPeer(services, paras, namedManager(address));
    if ('rule' in found) return refused({ field, value: JSON.stringify(address), ...found });
    return { admitted: true, locks: ['managers'] };
  },
  async prepare({ services }, paras) {
    const field = fieldOf(paras);
    const address = paras[field] ?? '';
    const found = await findPeer(services, paras, namedManager(address));
    // Something has changed since the request.
    if ('rule' in found)
      throw violationsError(refused({ field, value: JSON.stringify(address), ...found }).violations);
    return { manager: found };
  },
  plan(paras, { manager: peer }) {
    const name = colonAddress(peer);
    switch (paras.task_type) {
      case 'transfer_leader':
        return serial('transfer_leader', `let ${name} lead`, [transferStep(peer)]);
      case 'add_peer':
        return serial('add_peer', `add the manager ${name}`, addSteps(peer));
      case 'remove_peer':
        return serial('remove_peer', `remove the manager ${name}`, removeSteps(peer));
    }
  },
  attachment: () => ({}),
});

const fieldOf = ({ task_type: task }: RaftParas): 'target_leader' | 'peer' =>
  task === 'transfer_leader' ? 'target_leader' : 'peer';

function refused(violation: Omit<Violation, 'field'> & { readonly field: string }) {
  return {
    admitted: false as const,
    violations: [{ ...violation, field: `paras.${violation.field}` }] as const,
  };
}

type Refusal = Pick<Violation, 'rule' | 'code'>;

/** Finds the manager for the task, or explains why the task is not possible. */
async function findPeer(
  services: Services,
  paras: RaftParas,
  named: HostPort,
): Promise<ManagerPeer | Refusal> {
  const { managers } = services;
  const members = await managers.members();
  const isNamed = (peer: ManagerPeer): boolean =>
    sameAddress(peer, named) || sameAddress({ ...peer, port: peer.consensusPort }, named);
  const member = members.find(isNamed);
  switch (paras.task_type) {
    case 'transfer_leader': {
      if (member === undefined) return { code: 70_193, rule: notMember(members) };
      if (sameAddress(member, managers.self) || (await managers.isReady(member))) return member;
      return { code: 70_197, rule: 'it does not answer, or cannot lead now' };
    }
    case 'add_peer': {
      if (member !== undefined) return { code: 70_198, rule: 'it is one of the managers already' };
      return (await managers.candidate(named)) ?? { code: 70_200, rule: notWaiting };
    }
    case 'remove_peer':
      if (member === undefined) return { code: 70_198, rule: notMember(members) };
      return (await whyKept(services, members, member)) ?? member;
  }
}

const notWaiting =
  'no manager waits there to be added: run `kluster machine invite --manager` here and `kluster machine join` there';

const notMember = (members: readonly ManagerPeer[]): string =>
  `must be one of the managers ${members.map(colonAddress).join(', ')}`;
