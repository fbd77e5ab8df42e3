import type { Role } from '../../../src/base/core/api/roles.ts';

/** Who may call the routes of the OpenAPI document. Every other GET is for viewers; any other new route needs a line. */
const routeRoles: Readonly<Record<string, Role>> = {
  'GET /audit': 'admin',
  'GET /audit/verdict': 'admin',
  'GET /diagnostics': 'admin',
  'GET /tokens': 'admin',
  'POST /tokens': 'admin',
  'POST /tokens/{name}/revoke': 'admin',
  'POST /managers/invitations': 'admin',
  'POST /machines/invitations': 'admin',
  'POST /alarms/{id}/handle': 'operator',
  'POST /clusters/{id}/sessions/{session}/cancel': 'operator',
  'POST /clusters/{id}/sessions/{session}/end': 'operator',
  'POST /clusters/{id}/sql': 'operator',
  'POST /jobs/{id}/cancel': 'operator',
  'POST /jobs/{id}/retry': 'operator',
  'POST /transactions/{transaction}/commit': 'operator',
  'POST /transactions/{transaction}/rollback': 'operator',
  'POST /session/code': 'viewer',
};

export function roleFor(method: string, template: string): Role {
  const role = routeRoles[`${method} ${template.replace('/api/v1', '')}`];
  if (role === undefined && method !== 'GET') throw new Error(`who may call ${method} ${template}?`);
  return role ?? 'viewer';
}

/** A valid path. Its cluster exists, and its other objects do not. */
export const pathFor = (template: string, cluster: number): string =>
  template
    .replace(/(?<=\/clusters\/)\{\w+\}/, String(cluster))
    .replace('{transaction}', '00000000-0000-4000-8000-000000000000')
    .replace(/\/table$/, '/table?database=postgres&schema=public&name=t')
    .replace('{session}', '4711-hq3k0c9x2b')
    .replaceAll(/\{\w+\}/g, '987654');

/** Valid for every route that takes a body. */
export const anyBody = { statement: 'SELECT 1', hostaddr: '127.0.81.99', name: 'ops', role: 'viewer' };
