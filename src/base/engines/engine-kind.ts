import Type, { type Static, type TSchema, type TUnsafe } from 'typebox';
import Value from 'typebox/value';
import type { Account, InstanceSpec } from '../core/agent-protocol.ts';
import type { InstanceId } from '../core/ids.ts';
import type { EngineInstance } from './engine.ts';
import type { EngineUser } from '../system/engine-user.ts';
import type { EngineInstallation, FindOptions } from './installation/installation.ts';
import type { CertificateFiles } from './machine-certificate.ts';
import type { Installed } from './installed.ts';
import type { ProxyKind } from './proxy-kind.ts';
import type { TemplateStore } from './template.ts';
import type { LogFormat } from '../core/diagnostics/log-entries.ts';
import type { SettingsFormat } from '../core/diagnostics/shown-settings.ts';

/** Data for creating an instance of any engine. */
export interface InstanceInput<Spec = InstanceSpec> {
  readonly id: InstanceId;
  readonly spec: Spec;
  readonly accounts: readonly Account[];
  /** Of the agent's own account. */
  readonly localPassword: string;
  readonly user: EngineUser;
  readonly templates: TemplateStore;
  /** The version to which the instance is pinned; undefined if it is new and takes the newest one. */
  pinned(): string | undefined;
  /** The certificate of the machine for the servers of `user`; null while there is none. */
  certificate(): Promise<CertificateFiles | null>;
}

/** An engine on this machine. */
export interface LocalEngine<Spec = InstanceSpec> {
  readonly installed: Installed;
  /** The build of Kluster's own extension in one of its installations, if it has one. */
  readonly extension?: (installation: EngineInstallation) => Promise<string | undefined>;
  instance(input: InstanceInput<Spec>): EngineInstance;
}

/** The files of an instance that go into diagnostics. */
interface InstanceFiles {
  readonly log: string;
  readonly logFormat: LogFormat;
  readonly settings: readonly { readonly path: string; readonly format: SettingsFormat }[];
}

interface EngineDefinition<Schema extends TSchema> {
  readonly name: string;
  /** The official name of the product. */
  readonly title: string;
  /** If the agent runs as root, processes of the engine run as this user, which also owns their data. */
  readonly systemUser: string;
  /** Only some clusters need it, so a machine is complete without it. */
  readonly isOptional?: true;
  /** If its servers stand beside compute nodes. */
  readonly proxy?: ProxyKind;
  /** The settings of an instance. */
  readonly spec: Schema;
  /** The base directories of an instance, by field name. */
  directories(spec: Static<Schema>): Readonly<Record<string, string>>;
  files(id: InstanceId, spec: Static<Schema>): InstanceFiles;
  /** The settings of the same instance with another port. */
  atPort(spec: Static<Schema>, port: number): InstanceSpec;
  /** Does not search for an installation yet. */
  open(where: FindOptions): LocalEngine<Static<Schema>>;
}

/**
 * All that an agent knows about one engine. Each engine has a folder in `src/base/engines` and a line in
 * `registry.ts`.
 */
export interface EngineKind extends Omit<
  EngineDefinition<TUnsafe<InstanceSpec>>,
  'directories' | 'files' | 'atPort' | 'open'
> {
  directories(spec: InstanceSpec): Readonly<Record<string, string>>;
  files(id: InstanceId, spec: InstanceSpec): InstanceFiles;
  atPort(spec: InstanceSpec, port: number): InstanceSpec;
  open(where: FindOptions): LocalEngine;
}

export function defineEngine<Schema extends TSchema>(definition: EngineDefinition<Schema>): EngineKind {
  const own = (spec: InstanceSpec): Static<Schema> => Value.Parse(definition.spec, spec);
  return {
    ...definition,
    spec: Type.Unsafe<InstanceSpec>(definition.spec),
    directories: (spec) => definition.directories(own(spec)),
    files: (id, spec) => definition.files(id, own(spec)),
    atPort: (spec, port) => definition.atPort(own(spec), port),
    open(where) {
      const local = definition.open(where);
      return {
        installed: local.installed,
        ...(local.extension !== undefined && { extension: local.extension }),
        instance: (input) => local.instance({ ...input, spec: own(input.spec) }),
      };
    },
  };
}
