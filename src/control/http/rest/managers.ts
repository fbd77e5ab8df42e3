import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { joinAnswer, joinRequest, type JoinRequest } from '../../../base/core/api/join-exchange.ts';
import { audited } from '../audited.ts';
import type { ManagerInvitations } from '../leadership.ts';
import type { AuditLog } from '../options.ts';
import { requireRole } from '../roles.ts';
import { agentRegistration, errorResponses } from './schemas.ts';

const invitedMachine = Type.Pick(agentRegistration, ['hostaddr']);
type InvitedMachine = Type.Static<typeof invitedMachine>;

/** `/managers` and `/machines/invitations`: invite machines, and accept an invitation. */
export function addManagerRoutes(
  app: FastifyInstance,
  { invitations, audit }: { readonly invitations: ManagerInvitations; readonly audit: AuditLog },
): void {
  const tags = ['managers'];
  app.post(
    '/managers/invitations',
    {
      schema: {
        tags,
        summary: 'Invite a machine to run another manager of this installation: once, within an hour',
        response: { 200: Type.Object({ invitation: Type.String() }), ...errorResponses },
      },
    },
    (request) =>
      audited({ request, audit }, { action: 'invite a manager', paras: {} }, async () => {
        requireRole(request, 'admin', 'invite a manager');
        return { invitation: await invitations.invite() };
      }),
  );
  app.post<{ Body: InvitedMachine }>(
    '/machines/invitations',
    {
      schema: {
        tags,
        summary: 'Invite a machine that will run an agent, but no manager',
        body: invitedMachine,
        response: { 200: Type.Object({ invitation: Type.String() }), ...errorResponses },
      },
    },
    (request) => {
      const { hostaddr } = request.body;
      return audited({ request, audit }, { action: 'invite a machine', paras: { hostaddr } }, async () => {
        requireRole(request, 'admin', 'invite a machine');
        return { invitation: await invitations.inviteMachine(hostaddr) };
      });
    },
  );
  app.post<{ Body: JoinRequest }>(
    '/managers',
    {
      config: { public: true, plainHttp: true },
      schema: {
        tags,
        summary: 'Accept an invitation; authenticated and encrypted with its secret',
        security: [],
        body: joinRequest,
        response: { 200: joinAnswer, ...errorResponses },
      },
    },
    async (request) => {
      const answer = await invitations.accept(request.body);
      // Refused requests are not recorded, because everybody can send them.
      const accepted = { action: 'accept an invitation', paras: { invitation: request.body.invitation } };
      return audited({ request, audit }, accepted, () => Promise.resolve(answer));
    },
  );
}
