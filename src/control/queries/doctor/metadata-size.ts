import { metadataPoolMb, metadataVariables } from '../../../base/core/metadata-size.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { readBufferPool } from '../../../base/engines/mysql/variables/buffer-pool.ts';
import { fleetSize } from '../../catalog/inspection.ts';
import { metadataServers, onServer } from '../../ha/observe/mysql-servers.ts';
import type { DoctorCheck } from './check.ts';
import { defineFindings } from './findings.ts';

const finding = defineFindings({
  metadata_too_small:
    'Commits and jobs may be slow. The manager enlarges the server within a minute, up to a quarter of the memory of its machine. If this notice stays, use a larger machine, or shorten the retention in config.json.',
});

export const metadataSizeCheck: DoctorCheck = {
  isSlow: true,
  async run(services, _facts, { signal }) {
    const fleet = await services.catalog.database.peek(fleetSize, signal);
    if (metadataVariables(fleet, Infinity) === null) return { findings: [] };
    const neededMb = metadataPoolMb(fleet);
    const notices = (await metadataServers(services, signal)).map(async (server) => {
      const { size } = await onServer(services, server, signal, ({ session }) => readBufferPool(session));
      const poolMb = size / 2 ** 20;
      const why = `its buffer pool has ${String(poolMb)} MiB, but ${String(fleet.clusters)} clusters with ${String(fleet.dataMb)} MiB of metadata need ${String(neededMb)} MiB`;
      return poolMb >= neededMb
        ? []
        : [finding('metadata_too_small', `metadata server ${colonAddress(server)}`, why)];
    });
    // Another check reports a server that does not answer.
    return {
      findings: [],
      notices: (await Promise.allSettled(notices)).flatMap((one) =>
        one.status === 'fulfilled' ? one.value : [],
      ),
    };
  },
};
