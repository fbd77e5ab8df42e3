import Type from 'typebox';
import { KlusterError, errorText } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { hostAddress, port } from '../../../base/core/parameters/fields.ts';
import { defineImmediateJob } from '../../jobs/immediate.ts';
import type { Services } from '../../jobs/services.ts';
import { nodeAt } from '../../queries/node-at.ts';

interface ExporterJob {
  readonly jobType: 'mysqld_exporter' | 'postgres_exporter';
  readonly engine: 'mysql' | 'postgres';
  readonly title: string;
  readonly port: string;
}

const codes = { missing: 70_101, invalid: 70_102 };

/** Restarts the HTTP endpoint for a node's metrics and checks its output. */
function exporterJob({ jobType, engine, title, port: example }: ExporterJob) {
  return defineImmediateJob<Services>()({
    jobType,
    aliases: [],
    touches: 'named clusters',
    summary: `Restart the metrics endpoint of a ${title}, and check it`,
    paras: Type.Object({
      hostaddr: hostAddress({
        names: 'node',
        description: `Address of the ${title}.`,
        codes,
        example: '192.168.0.2',
      }),
      port: port({ description: 'Port of the node itself, not of its metrics.', codes, example }),
    }),
    example: { hostaddr: '192.168.0.2', port: example },
    changes: true,
    async answer(services, paras, signal) {
      const found = await nodeAt(services, paras, signal);
      if (found.engine !== engine) {
        const message = `${colonAddress(paras)} is a ${found.kind} node, not a ${title}`;
        throw new KlusterError('instance_address_unknown', message);
      }
      const { instanceId } = found.node;
      try {
        const { port: at, isUp } = await services.agents
          .of(found.node)
          .reopenExporter(instanceId, { signal });
        return { exporter: colonAddress({ hostaddr: paras.hostaddr, port: at }), up: String(isUp) };
      } catch (error) {
        throw new KlusterError(
          jobType,
          `The metrics of ${colonAddress(paras)} are not served: ${errorText(error)}`,
          {
            cause: error,
          },
        );
      }
    },
  });
}

export const mysqldExporter = exporterJob({
  jobType: 'mysqld_exporter',
  engine: 'mysql',
  title: 'storage node',
  port: '57001',
});

export const postgresExporter = exporterJob({
  jobType: 'postgres_exporter',
  engine: 'postgres',
  title: 'compute node',
  port: '47001',
});
