import type {
  Account,
  EngineVersion,
  InstalledEngine,
  InstanceSpec,
  InstanceView,
} from '../../base/core/agent-protocol.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { InstanceId } from '../../base/core/ids.ts';
import type { EngineCapabilities, EngineInstance } from '../../base/engines/engine.ts';
import type { EngineKind, LocalEngine } from '../../base/engines/engine-kind.ts';
import {
  engineUser,
  type EngineInstallation,
  type EngineUser,
} from '../../base/engines/installation/installation.ts';
import { MachineCertificate } from '../../base/engines/machine-certificate.ts';
import { engineKinds } from '../../base/engines/registry.ts';
import { TemplateStore } from '../../base/engines/template.ts';

interface EnginesOptions {
  /** For the certificate of the machine. */
  readonly certificateDirectory: string;
  readonly templateDirectory: string;
  /** Directories of the engines by name. Default: the usual places. */
  readonly engineDirectories?: Readonly<Record<string, string>>;
}

interface InstanceOrder {
  readonly id: InstanceId;
  readonly spec: InstanceSpec;
  readonly accounts: readonly Account[];
  readonly localPassword: string;
  readonly pinned: () => string | undefined;
}

interface Engine {
  readonly kind: EngineKind;
  readonly local: LocalEngine;
  readonly user: EngineUser;
  readonly templates: TemplateStore;
}

/** The installed engines of this machine. */
export class Engines {
  /** With which the servers of all engines prove their identity. */
  readonly certificate: MachineCertificate;
  readonly #engines: ReadonlyMap<string, Engine>;

  private constructor(engines: readonly Engine[], certificateDirectory: string) {
    this.#engines = new Map(engines.map((engine) => [engine.kind.name, engine]));
    const users = new Map(engines.map(({ user }) => [user.uid, user]));
    this.certificate = new MachineCertificate(certificateDirectory, [...users.values()]);
  }

  /** Searches for the engines. A missing engine causes an error only when it is used. */
  static async open(options: EnginesOptions): Promise<Engines> {
    const { templateDirectory, certificateDirectory, engineDirectories = {} } = options;
    const opened = engineKinds.map(async (kind): Promise<Engine> => {
      const directory = engineDirectories[kind.name];
      const local = kind.open(directory === undefined ? {} : { directory });
      await local.installed.tryFind();
      const user = await engineUser(kind.systemUser);
      return { kind, local, user, templates: new TemplateStore(templateDirectory, user) };
    });
    return new Engines(await Promise.all(opened), certificateDirectory);
  }

  /** Searches again, because setup may have installed or removed something. */
  async versions(
    instances: readonly Pick<InstanceView, 'engine' | 'engineVersion'>[],
  ): Promise<Readonly<Record<string, InstalledEngine>>> {
    // In parallel: on a busy machine, hundreds of file operations in a row take longer than jobs wait for the answer.
    const searches = [...this.#engines.values()].map(async ({ kind, local }) => {
      await local.installed.tryFind();
      const { found } = local.installed;
      if (found === null) return [];
      const describe = async (installation: EngineInstallation): Promise<EngineVersion> => {
        const { version, directory } = installation;
        const extension = await local.extension?.(installation);
        return { version, directory, ...(extension !== undefined && { extension }) };
      };
      const used = instances.filter(({ engine }) => engine === kind.name).map((one) => one.engineVersion);
      const installed = await Promise.all((await local.installed.offered(used)).map(describe));
      return [[kind.name, { ...(await describe(found)), installed }] as const];
    });
    return Object.fromEntries((await Promise.all(searches)).flat());
  }

  /** Reasons for missing engines, for the log. */
  get missing(): readonly string[] {
    return [...this.#engines.values()]
      .filter(({ kind, local }) => kind.isOptional !== true && local.installed.found === null)
      .map(({ local }) => local.installed.reason);
  }

  /** User ids of the engines. */
  get uids(): ReadonlySet<number> {
    return new Set([...this.#engines.values()].map(({ user }) => user.uid));
  }

  /**
   * The programs of an engine and the user to run them.
   * @throws KlusterError engine_missing
   */
  async programs(engine: string): Promise<{ installation: EngineInstallation; user: EngineUser }> {
    const { local, user } = this.#find(engine);
    return { installation: await local.installed.find(), user };
  }

  instance({ spec, ...order }: InstanceOrder): EngineInstance {
    const { local, user, templates } = this.#find(spec.engine);
    const certificate = () => this.certificate.filesOf(user);
    return local.instance({ ...order, spec, user, templates, certificate });
  }

  /** The specification with another port. */
  atPort(spec: InstanceSpec, port: number): InstanceSpec {
    return this.#find(spec.engine).kind.atPort(spec, port);
  }

  /** The base directories of an instance. */
  directories(spec: InstanceSpec): readonly string[] {
    return Object.values(this.#find(spec.engine).kind.directories(spec));
  }

  #find(name: string): Engine {
    const engine = this.#engines.get(name);
    if (engine !== undefined) return engine;
    throw new KlusterError('bad_request', `this agent does not know the engine ${name}`);
  }
}

/**
 * An optional function of an instance's engine.
 * @throws KlusterError bad_request when the engine does not have it
 */
export function capabilityOf<Name extends keyof EngineCapabilities>(
  engine: EngineInstance,
  name: Name,
): NonNullable<EngineCapabilities[Name]> {
  const found: EngineCapabilities[Name] = engine[name];
  if (found !== undefined) return found;
  throw new KlusterError('bad_request', `${engine.engine} has no ${name}`);
}
