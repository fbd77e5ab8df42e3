import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { onTestFinished } from 'vitest';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import type { Home } from '../../../src/control/manager/home.ts';
import { CatalogProbe } from '../catalog/catalog-probe.ts';

async function viewersPlaces(admin: ManagerClient): Promise<Record<string, unknown>> {
  const { token } = await admin.createToken({ name: randomUUID(), role: 'viewer' });
  const viewer = new ManagerClient({ url: admin.url, token });
  const text = async (path: string, init?: RequestInit) =>
    (await fetch(admin.url + path, { ...init, headers: { authorization: `Bearer ${token}` } })).text();
  const emit = (request: object) =>
    text('/HttpService/Emit', { method: 'POST', body: JSON.stringify(request) });
  const { jobs } = await viewer.jobs();
  const places: Record<string, unknown> = {
    jobs,
    status: await viewer.status(),
    alarms: await viewer.alarms(),
    events: await viewer.history(),
    imports: await emit({ job_type: 'list_imports' }),
  };
  for (const { job_id: id, job_type: type, phase } of jobs)
    places[`job ${String(id)} ${type}`] = [
      await viewer.job(id),
      await viewer.jobLog(id),
      await emit({ job_type: 'get_status', job_id: id }),
      phase === 'ended' && (await text(`/api/v1/jobs/${String(id)}/events`)),
    ];
  return places;
}

/** The places that have one of the texts: what a viewer or a console reads, the audit log, and the log of the manager. */
export async function leakingPlaces(
  { client, home }: { readonly client: ManagerClient; readonly home: Home },
  ...texts: readonly string[]
): Promise<readonly string[]> {
  const probe = await CatalogProbe.open(home);
  onTestFinished(() => probe.close());
  const places = {
    'public jobs': await probe.rows('SELECT * FROM cluster_general_job_log'),
    ...(await viewersPlaces(client)),
    audit: await client.auditEntries(100),
    'manager.log': await readFile(home.managerLog, 'utf8'),
  };
  return Object.entries(places)
    .filter(([, content]) => texts.some((text) => JSON.stringify(content).includes(text)))
    .map(([name]) => name);
}
