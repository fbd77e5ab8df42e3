import { numberOf, textOf, type SqlAddress, type SqlSession } from '../../sql.ts';
import { withPostgres } from '../connection.ts';
import { admitsManager } from '../databases.ts';
import { settingsStatement } from '../session-settings.ts';
import { selectDescription, describingSettings, readerName, selectDigests } from './description.ts';

/** The definitions of a compute node, for a comparison. */
export interface Description {
  /** Of PostgreSQL. */
  readonly version: string;
  /** With `kluster.local_ddl` or `kluster.skip_ddl()`. 0: never; 1: unknown, because it had an earlier extension; 2: yes. */
  readonly changedByHand: number;
  /** By the name of the object and its database. */
  readonly digests: ReadonlyMap<string, { readonly common: string; readonly detail: string }>;
}

export interface Differences {
  readonly missing: readonly string[];
  readonly changed: readonly string[];
  readonly extra: readonly string[];
}

const statementTimeoutMs = 120_000;
const namesShown = 5;

/**
 * @param address with a superuser
 * @param of `application`: the manager's role for applications; `databases`: by default all
 */
export async function readDescription(
  address: SqlAddress,
  of: { readonly application: string; readonly databases?: readonly string[] },
  signal: AbortSignal,
): Promise<Description> {
  const within = <Result>(
    database: string,
    work: (session: SqlSession) => Promise<Result>,
  ): Promise<Result> =>
    withPostgres({ ...address, database, statementTimeoutMs, options: '-c role=none' }, signal, work);
  const list = async (session: SqlSession): Promise<readonly string[]> =>
    (await session.rows(`SELECT datname::text FROM pg_database WHERE ${admitsManager}`)).map((row) =>
      textOf(row, 'datname'),
    );
  const digests = new Map<string, { common: string; detail: string }>();
  const found = { version: '', changedByHand: 0 };
  for (const database of of.databases ?? (await within('postgres', list)))
    await within(database, async (session) => {
      await session.query(
        settingsStatement({ ...describingSettings, lock_timeout: '200', application_name: readerName }),
      );
      const [state = {}] = await session.rows(
        "SELECT current_setting('server_version_num') AS version, coalesce(max(op_id), 0) AS changed FROM kluster.ddl_progress WHERE scope = 'local'",
      );
      found.version = textOf(state, 'version');
      found.changedByHand = Math.max(found.changedByHand, numberOf(state, 'changed'));
      for (const row of await session.rows(selectDigests(selectDescription(of.application))))
        digests.set(`${textOf(row, 'name')} (in ${database})`, {
          common: textOf(row, 'common') + textOf(row, 'own'),
          detail: textOf(row, 'detail'),
        });
    });
  return { ...found, digests };
}

export function differencesFrom(model: Description, own: Description): Differences {
  const lacking = (one: Description, other: Description): readonly string[] =>
    [...other.digests.keys()].filter((name) => !one.digests.has(name));
  const changed = [...own.digests].flatMap(([name, { common, detail }]) => {
    const wanted = model.digests.get(name) ?? { common, detail };
    return wanted.common === common && (wanted.detail === detail || model.version !== own.version)
      ? []
      : [name];
  });
  return { missing: lacking(own, model), changed, extra: lacking(model, own) };
}

/** Empty if there are none. */
export function differencesText({ missing, changed, extra }: Differences): string {
  const listed = (verb: string, names: readonly string[]): readonly string[] => {
    const more = names.length > namesShown ? ` and ${String(names.length - namesShown)} more` : '';
    return names.length === 0 ? [] : [`${verb} ${names.toSorted().slice(0, namesShown).join(', ')}${more}`];
  };
  return [
    ...listed('it lacks', missing),
    ...listed('it differs in', changed),
    ...listed('it also has', extra),
  ].join('; ');
}

/**
 * The description that counts as that of the cluster. In this order: one that nobody has changed by hand, that of most nodes,
 * and the first.
 */
export function chooseModel<One extends Description>(all: readonly One[]): One | undefined {
  const equals = (one: One): number =>
    all.filter((other) => differencesText(differencesFrom(one, other)) === '').length;
  return all.toSorted((a, b) => a.changedByHand - b.changedByHand || equals(b) - equals(a))[0];
}
