import { lookUpUser } from '../../base/system/engine-user.ts';
import {
  enginesDirectory,
  findEachPostgres,
  findMysql,
  ifInstalled,
} from '../../base/engines/installation/installation.ts';
import { engineKinds } from '../../base/engines/registry.ts';
import { installExtension, presentExtension } from './compute-extension.ts';
import { installCondaPostgres } from './conda-postgres.ts';
import { makeEngineUser } from './engine-user.ts';
import { etcd } from './etcd.ts';
import { installMysql, presentMysql, updateMysql } from './mysql.ts';
import { registerMysql } from './mysql-versions.ts';
import { pgbouncer } from './pgbouncer.ts';
import { extensiblePostgres, installPostgres, newestPresentPostgres, updateOwnPostgres } from './postgres.ts';
import { installSingleProgram, type SingleProgram } from './single-program.ts';
import { unpackPostgres } from './unpacked-postgres.ts';

export interface PartState {
  readonly isComplete: boolean;
  readonly text: string;
}

/** One thing that a machine needs. */
export interface Part {
  readonly name: string;
  readonly present: () => Promise<PartState>;
  /** @returns one line that describes the installed part */
  readonly install: () => Promise<string>;
  /** Features that need this part. If it is set, setup continues when the part cannot be installed. */
  readonly withoutIt?: string;
}

export const missing: PartState = { isComplete: false, text: 'missing' };

const describeEngine = ({ version, directory }: { version: string; directory: string }): string =>
  `${version} in ${directory}`;

const stateOf = (engine: { version: string; directory: string } | undefined): PartState =>
  engine === undefined ? missing : { isComplete: true, text: describeEngine(engine) };

const describeUser = (uid: number | undefined): string =>
  uid === undefined ? 'not there, and not needed without root' : `uid ${String(uid)}`;

const users: readonly Part[] = [...new Set(engineKinds.map(({ systemUser }) => systemUser))].map((name) => ({
  name: `user ${name}`,
  present: async () => {
    const user = await lookUpUser(name);
    if (user === undefined && process.getuid?.() === 0) return missing;
    return { isComplete: true, text: describeUser(user?.uid) };
  },
  install: async () => describeUser((await makeEngineUser(name))?.uid),
}));

const postgres: Part = {
  name: 'PostgreSQL',
  present: async () => {
    const present = await newestPresentPostgres();
    return present === undefined
      ? { isComplete: false, text: 'missing, or older than what this system offers' }
      : stateOf(present);
  },
  install: async () => describeEngine(await installPostgres(enginesDirectory())),
};

/** At a start, newer versions are not searched, because apt needs a second for this. */
const anyPostgres: Part = { ...postgres, present: async () => stateOf(await extensiblePostgres()) };

/** Replaces the system's PostgreSQL. */
const ownPostgres: Part = {
  name: postgres.name,
  present: () => Promise.resolve({ isComplete: false, text: 'would be unpacked again' }),
  install: async () => describeEngine(await unpackPostgres(enginesDirectory())),
};

function wishedPostgres({ ownPostgres: isOwn, conda, mysql, update }: SetupWish): Part {
  if (isOwn === true) return ownPostgres;
  const isFromConda = conda === true && mysql === undefined;
  return {
    ...postgres,
    async install() {
      const engines = enginesDirectory();
      if (update === true) await updateOwnPostgres(engines);
      return describeEngine(await (isFromConda ? installCondaPostgres(engines) : installPostgres(engines)));
    },
  };
}

const extension: Part = {
  name: 'extension of PostgreSQL',
  present: async () => {
    const { isCurrent, text } = await presentExtension();
    return { isComplete: isCurrent, text };
  },
  install: installExtension,
};

/** The options of `kluster setup`. */
export interface SetupWish {
  /** Unpacks PostgreSQL from Debian's packages into the engines directory, also if the system has one. */
  readonly ownPostgres?: boolean;
  /** Takes PostgreSQL and MySQL from conda-forge, also if the machine has others. With `mysql` only MySQL. */
  readonly conda?: boolean;
  readonly update?: boolean;
  readonly mysql?: string;
  readonly mysqlFrom?: string;
}

const mysql = ({ update, conda, mysql: version, mysqlFrom }: SetupWish): Part => ({
  name: 'MySQL',
  present: async () => stateOf(await presentMysql()),
  async install() {
    const engines = enginesDirectory();
    if (mysqlFrom !== undefined) return describeEngine(await registerMysql(engines, mysqlFrom));
    const source = conda === true ? 'conda-forge' : undefined;
    if (update === true) return describeEngine(await updateMysql(engines, source));
    const usual = conda === true ? 'offered' : 'any';
    return describeEngine(await installMysql(engines, version === undefined ? usual : { version }, source));
  },
});

const single = (program: SingleProgram, { update }: SetupWish): Part => ({
  name: program.title,
  present: async () => stateOf(await ifInstalled(program.find())),
  install: async () =>
    describeEngine(await installSingleProgram(program, enginesDirectory(), update === true)),
});

export const allParts = (options: SetupWish): readonly Part[] => [
  ...users,
  wishedPostgres(options),
  extension,
  mysql(options),
  { ...single(etcd, options), withoutIt: 'Only an installation with several managers needs it.' },
  { ...single(pgbouncer, options), withoutIt: 'Only clusters with poolers need it.' },
];

/** Engines named in the configuration of a home; setup does not change them. */
export interface NamedEngines {
  readonly mysqlDirectory?: string | undefined;
  readonly postgresDirectory?: string | undefined;
}

/** Existing servers show that the MySQL of the machine works, whatever its profile of AppArmor seems to say. */
const anyMysql = (hasServers: () => Promise<boolean>): Part => ({
  ...mysql({}),
  present: async () =>
    stateOf((await presentMysql()) ?? ((await hasServers()) ? await ifInstalled(findMysql()) : undefined)),
});

/** What a machine needs to run clusters. */
export async function partsOfMachine(
  named: NamedEngines,
  hasServers: () => Promise<boolean>,
): Promise<readonly Part[]> {
  const hasOtherPostgres =
    named.postgresDirectory === undefined || (await findEachPostgres('originals')).length > 0;
  return [
    ...users,
    ...(named.postgresDirectory === undefined ? [anyPostgres] : []),
    ...(hasOtherPostgres ? [extension] : []),
    ...(named.mysqlDirectory === undefined ? [anyMysql(hasServers)] : []),
  ];
}

/** Everything that a machine needs to run one of several managers, who elect their leader with etcd. */
export const partsOfGroup: readonly Part[] = [single(etcd, {})];
