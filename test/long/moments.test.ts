import { afterAll, beforeAll, test } from 'vitest';
import { CatalogProbe } from '../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../support/installation.ts';
import { expectMoments, makePast, type Past } from '../support/moments/restored-moments.ts';
import { scratchDirectory } from '../support/scratch.ts';

const network = '127.0.56';
const seed = Number(process.env['KLUSTER_TEST_SEED'] ?? String(Date.now() % 100_000));
const count = Number(process.env['KLUSTER_TEST_MOMENTS'] ?? '20');
const hours = 3_600_000;

let installation: TestInstallation;
let probe: CatalogProbe;
let past: Past;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 1 });
  probe = await CatalogProbe.open(installation.home);
  past = await makePast(installation, probe, { spells: 6, haMode: 'rbr' });
  // The metadata server alone. Restores must still find the metadata that belong to their backup.
  await installation.done('manual_backup_cluster', { cluster_id: '-1' });
}, hours);
afterAll(async () => {
  await probe?.close();
  await installation?.close();
}, hours);

test(
  `${String(count)} random moments of a cluster with failovers come back exactly (seed ${String(seed)})`,
  {
    timeout: 4 * hours,
  },
  async () => {
    await expectMoments(installation, past, { count, seed });
  },
);
