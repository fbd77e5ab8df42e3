import type { Logger } from 'pino';
import type { ExporterView } from '../../base/core/agent-protocol.ts';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import type { InstanceId } from '../../base/core/ids.ts';
import { colonAddress } from '../../base/core/model.ts';
import { within } from '../../base/core/timing.ts';
import { capabilityOf } from '../instances/engines.ts';
import type { Instance } from '../instances/instance.ts';
import type { Instances } from '../instances/instances.ts';
import { ExporterServer } from './exporter-server.ts';
import type { MetricAccess } from './metric-access.ts';
import { InstanceMetrics } from './instance-metrics.ts';

export interface ExportersOptions {
  readonly instances: Instances;
  readonly access: MetricAccess;
  readonly logger: Logger;
}

/** In ms; time for a port to become free. */
const openingMs = 3000;

interface Exporter {
  readonly server: ExporterServer;
  readonly metrics: InstanceMetrics;
}

/**
 * Serves the metrics of each engine on its own port, from creation to removal, also while the engine is
 * stopped.
 */
export class Exporters {
  readonly #options: ExportersOptions;
  readonly #exporters = new Map<InstanceId, Exporter>();
  readonly #unsubscribe: () => void;

  constructor(options: ExportersOptions) {
    this.#options = options;
    const { instances } = options;
    this.#unsubscribe = instances.subscribe((event) => {
      if (event.type === 'removed') this.#shut(event.instanceId);
      // An instance that is being created may still get other ports.
      else if (event.instance.state !== 'creating') this.#follow(event.instance.instanceId);
    });
    for (const { instanceId } of instances.list()) this.#follow(instanceId);
  }

  async close(): Promise<void> {
    this.#unsubscribe();
    await Promise.all([...this.#exporters.values()].map(({ server }) => server.close()));
  }

  /**
   * Opens the port of an instance again and reads its metrics.
   * @throws KlusterError instance_not_found, port_busy, bad_request
   */
  async reopen(id: InstanceId): Promise<ExporterView> {
    const { instances } = this.#options;
    capabilityOf(instances.find(id).engine, 'exporter');
    await this.#exporters.get(id)?.server.close();
    this.#exporters.delete(id);
    this.#follow(id);
    const exporter = this.#exporters.get(id);
    if (exporter === undefined) throw new KlusterError('instance_not_found', `${id} is being removed`);
    const { server, metrics } = exporter;
    await within(openingMs, server.opened);
    if (!server.isOpen) {
      throw new KlusterError('port_busy', `Port ${String(server.port)} is taken by another program`);
    }
    return { port: server.port, isUp: (await metrics.read()).isUp };
  }

  #follow(id: InstanceId): void {
    const instance = this.#options.instances.find(id);
    const port = instance.removed ? undefined : instance.engine.exporter?.port;
    if (port === this.#exporters.get(id)?.server.port) return;
    this.#shut(id);
    const exporter = this.#exporterOf(instance);
    if (exporter !== null) this.#exporters.set(id, exporter);
  }

  #shut(id: InstanceId): void {
    const exporter = this.#exporters.get(id);
    this.#exporters.delete(id);
    exporter?.server.close().catch((error: unknown) => {
      this.#options.logger.error({ instance: id, reason: errorText(error) }, 'metrics are still served');
    });
  }

  /** Null if its engine has no metrics. */
  #exporterOf(instance: Instance): Exporter | null {
    const { access, logger } = this.#options;
    const { instanceId, spec } = instance.record;
    const { exporter, hostaddr, serves, passesTo } = instance.engine;
    if (exporter === undefined) return null;
    const { cluster = '', shard } = spec.labels;
    const metrics = new InstanceMetrics({
      exporter,
      labels: { cluster, ...(shard !== undefined && { shard }), node: colonAddress(spec) },
      isRunning: () => instance.view().state === 'running',
      failed: (error) => {
        logger.warn({ instance: instanceId, reason: errorText(error) }, 'the engine gives no metrics');
      },
    });
    const server = new ExporterServer({
      at: { hostaddr, port: exporter.port },
      access,
      metrics: async () => (await metrics.read()).text,
      ...((serves ?? passesTo) !== undefined && { serves: () => this.#serves(instanceId) }),
      logger,
    });
    return { server, metrics };
  }

  /** Whether an application would be served there now. */
  async #serves(id: InstanceId): Promise<boolean> {
    // The compute node of a pooler may have been removed.
    if (!this.#exporters.has(id)) return false;
    const instance = this.#options.instances.find(id);
    const { state, health } = instance.view();
    if (state !== 'running' || health?.answers === false) return false;
    const { serves, passesTo } = instance.engine;
    return passesTo === undefined ? (await serves?.()) === true : this.#serves(passesTo);
  }
}
