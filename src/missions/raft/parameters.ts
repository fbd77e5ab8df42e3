import Type from 'typebox';
import type { HostPort } from '../../core/model.ts';
import { choice, metadataKeyword, text } from '../../core/parameters/fields.ts';

/** An optional last number was an index of managers at the same address; it is accepted and ignored. */
const managerAddress = {
  maxLength: 270,
  pattern: '^[A-Za-z0-9]([A-Za-z0-9.:-]*[A-Za-z0-9])?:[0-9]{1,5}(:[0-9]{1,5})?$',
  patternRule: 'must be ip:port or ip:port:index, with the port of the API or of the consensus',
  form: 'ip:port',
  example: '127.0.0.1:35001',
} as const;

export const raftParas = Type.Object(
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

export type RaftParas = Type.Static<typeof raftParas>;

/**
 * Parses `10.0.0.1:35001` or `10.0.0.1:35001:0`. After an IPv6 address no index is accepted, because it would
 * look like the port.
 */
export function namedManager(address: string): HostPort {
  const parts = address.split(':');
  const [hostaddr = '', port = ''] =
    parts.length <= 3 ? parts : [parts.slice(0, -1).join(':'), parts.at(-1) ?? ''];
  return { hostaddr, port: Number(port) };
}
