import Type from 'typebox';
import { colonAddress, type HostPort } from '../../base/core/model.ts';
import { urlHost } from '../../base/core/url-host.ts';
import type { EtcdMemberView } from './etcd-client.ts';
import { managerPlace, type ManagerPlace } from './election.ts';

const port = Type.Integer({ minimum: 1, maximum: 65_535 });

/** The stored state of a manager that is not the only one. */
export const groupState = Type.Object(
  {
    /**
     * `waiting`: not added yet, or removed. `surviving`: continues without the other members, which are lost.
     */
    phase: Type.Union([Type.Literal('member'), Type.Literal('waiting'), Type.Literal('surviving')]),
    /** Port for the connections between the members of etcd. */
    consensusPort: port,
    /** Port for the connections between the managers. */
    channelPort: port,
    /** Settings for etcd from the time when this manager was added. */
    initialCluster: Type.String(),
    initialState: Type.Union([Type.Literal('new'), Type.Literal('existing')]),
    /** The other managers, as last seen by this one. */
    managers: Type.Array(managerPlace),
  },
  { additionalProperties: false },
);

export type GroupState = Type.Static<typeof groupState>;

/** A manager that can be added or has been added. */
export const managerPeer = Type.Object({ ...managerPlace.properties, consensusPort: port });
export type ManagerPeer = Type.Static<typeof managerPeer>;

export interface GroupMember extends ManagerPeer {
  /** Id of its etcd member. */
  readonly id: string;
  /** It is still catching up and does not count for the majority. */
  readonly isLearner: boolean;
}

export const channelOf = ({ hostaddr, channelPort }: ManagerPlace): HostPort => ({
  hostaddr,
  port: channelPort,
});

export const channelUrl = (place: ManagerPlace): string =>
  `https://${urlHost(place.hostaddr)}:${String(place.channelPort)}`;

/** Only members that have been started, because etcd knows nothing but the address of the others. */
export function startedMembers(views: readonly EtcdMemberView[]): readonly GroupMember[] {
  return views.flatMap(({ id, name, peerUrls, clientUrls, isLearner }) => {
    const [peers] = peerUrls;
    const [channel] = clientUrls;
    if (name === '' || peers === undefined || channel === undefined) return [];
    const apiPort = Number(name.slice(name.lastIndexOf(':') + 1));
    const hostaddr = name.slice(0, name.lastIndexOf(':'));
    return [
      {
        id,
        isLearner,
        hostaddr,
        port: apiPort,
        channelPort: Number(new URL(channel).port),
        consensusPort: Number(new URL(peers).port),
      },
    ];
  });
}

export const memberName = (place: HostPort): string => colonAddress(place);

/**
 * Whether the address means this manager: with the port of its API, as in consoles, or with that of the
 * consensus protocol, as in the published API.
 */
export function isMeant(manager: ManagerPeer, { hostaddr, port: named }: HostPort): boolean {
  return manager.hostaddr === hostaddr && [manager.port, manager.consensusPort].includes(named);
}
