import { valuesField } from '../../../../../base/core/user-values.ts';
import { localeOptions, type DatabaseLocale } from '../../../../../base/engines/postgres/databases.ts';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import { MissingDefinitions, someNames, type Definition } from '../../../core/definitions.ts';
import type { Finding } from '../../../core/findings.ts';
import { orLeaveOut } from '../../../core/left-out.ts';
import {
  dropDatabase,
  trialDatabase,
  withMaintenance,
  withTarget,
  type Remark,
  type Target,
  type TargetSession,
} from '../define/target-session.ts';
import { refusedLocale } from './locale.ts';

export interface Trial {
  readonly findings: readonly Finding[];
  /** The names of the definitions that the cluster does not get. */
  readonly leftOut: readonly string[];
  readonly seconds: number;
}

type Refusal = Pick<Finding, 'problem' | 'advice' | 'user_values'>;

/** They say nothing about the cluster. */
const usualNotices = /already exists, skipping|^Merging |^Moving and merging |^Text search configuration /u;
/** They say that the trial was slow. An import defines its tables before anybody writes to them. */
const noticesOfWaits = /only while writes to the table wait|^The copy does not wait for the replica /u;

function refusalFinding(definition: Definition, refusal: Refusal, followers: readonly Definition[]): Finding {
  const common = { ...refusal, topic: 'definition', object: definition.name } as const;
  const needing = followers
    .filter(({ isOptional, ids }) => isOptional !== true && ids.length > 0)
    .map(({ name }) => name);
  if (definition.isOptional === true && needing.length === 0)
    return {
      ...common,
      severity: 'warning',
      problem: `${refusal.problem} It is left out.`,
    };
  const others = needing.length === 0 ? '' : ` These need it, and were not tried: ${someNames(needing)}.`;
  return {
    ...common,
    severity: 'error',
    problem: `${refusal.problem}${others}`,
    advice: `${refusal.advice} ${orLeaveOut(definition.name)}`,
  };
}

function refusalOf({ name, isOptional }: Definition, { problem, hint, userValues }: Remark): Refusal {
  const usual = isOptional === true ? 'Check whether applications need it.' : 'Change it on the source.';
  const advice = name.startsWith('extension ')
    ? 'If you need it, install its package on the machines of all compute nodes.'
    : hint;
  return {
    problem: `The cluster refuses it: ${problem}`,
    advice: advice ?? usual,
    ...valuesField(userValues),
  };
}

const warningOf = (object: string, { problem, hint, userValues }: Remark, usual: string): Finding => ({
  severity: 'warning',
  topic: 'definition',
  object,
  problem,
  advice: hint ?? usual,
  ...valuesField(userValues),
});

export function noticeFindings(object: string, notices: readonly Remark[]): readonly Finding[] {
  return [...new Map(notices.map((notice) => [notice.problem, notice])).values()]
    .filter(({ problem }) => !usualNotices.test(problem) && !noticesOfWaits.test(problem))
    .map((notice) => warningOf(object, notice, 'Check whether this matters to applications.'));
}

async function tryAll(session: TargetSession, definitions: readonly Definition[], searchPath: string) {
  const missing = new MissingDefinitions();
  const refusals = new Map<Definition, Refusal>();
  const findings: Finding[] = [];
  const created: Definition[] = [];
  for (const definition of definitions) {
    if (missing.follows(definition)) continue;
    const { name, trial = definition.statements, last = [] } = definition;
    const remark =
      definition.refusal === undefined ? await session.attempt([...trial, ...last], searchPath) : null;
    const refusal = remark === null ? definition.refusal : refusalOf(definition, remark);
    if (refusal === undefined) {
      created.push(definition);
      findings.push(...noticeFindings(name, session.notices));
    } else {
      refusals.set(definition, refusal);
      missing.add(definition);
    }
  }
  for (const { name, probe } of created) {
    const remark = probe === undefined ? null : await session.attempt([probe], searchPath);
    if (remark?.sqlState !== '0A000') continue;
    findings.push(
      warningOf(
        name,
        { ...remark, problem: `Its query fails in the cluster: ${remark.problem}` },
        'Change the query.',
      ),
    );
  }
  for (const [definition, refusal] of refusals)
    findings.push(refusalFinding(definition, refusal, missing.causes.get(definition) ?? []));
  const leftOut = [...missing.causes]
    .flatMap(([cause, followers]) => [cause].concat(followers))
    .map(({ name }) => name);
  return { findings, leftOut };
}

/** Also removes the database of a check that was killed. */
export const dropTrialDatabase = (target: Target): Promise<void> =>
  withMaintenance(target, (session) => dropDatabase(session, trialDatabase(target)));

const cleanUpMs = 120_000;
/** A compute node lacks the locale, or its version lacks an option. */
const localeErrors = /^(?:42809|22023|0A000|42601|42P17)$/u;

/** Returns why the cluster refuses the locale, or null. */
async function createTrialDatabase(target: Target, locale: DatabaseLocale): Promise<string | null> {
  try {
    await withMaintenance(target, (session) =>
      session.query(`CREATE DATABASE ${quoteIdentifier(trialDatabase(target))} ${localeOptions(locale)}`),
    );
    return null;
  } catch (error) {
    if (!(error instanceof EngineSqlError && localeErrors.test(error.sqlState ?? ''))) throw error;
    return error.message.split('statement: ').at(-1) ?? '';
  }
}

/** The same without keeping the database. */
export async function tryLocale(target: Target, locale: DatabaseLocale): Promise<string | null> {
  await dropTrialDatabase(target);
  try {
    return await createTrialDatabase(target, locale);
  } finally {
    await dropTrialDatabase({ ...target, signal: AbortSignal.timeout(cleanUpMs) });
  }
}

/** Creates the definitions in a scratch database of the cluster, to learn what it says about them. `inspect` can use them there. */
export async function tryDefinitions(
  target: Target & { readonly locale: DatabaseLocale },
  definitions: readonly Definition[],
  searchPath: string,
  inspect: (session: TargetSession) => Promise<readonly Finding[]>,
): Promise<Trial> {
  const database = trialDatabase(target);
  await dropTrialDatabase(target);
  const start = performance.now();
  const run = async (): Promise<Trial> => {
    const refusal = await createTrialDatabase(target, target.locale);
    if (refusal !== null)
      return { findings: [refusedLocale(target.locale, refusal)], leftOut: [], seconds: 0 };
    return withTarget(target, database, async (session) => {
      const { findings, leftOut } = await tryAll(session, definitions, searchPath);
      const seconds = (performance.now() - start) / 1000;
      const isWhole = findings.every(({ severity }) => severity !== 'error');
      return { findings: [...findings, ...(isWhole ? await inspect(session) : [])], leftOut, seconds };
    });
  };
  const [ended] = await Promise.allSettled([run()]);
  const [dropped] = await Promise.allSettled([
    dropTrialDatabase({ ...target, signal: AbortSignal.timeout(cleanUpMs) }),
  ]);
  if (ended.status === 'rejected') throw ended.reason;
  if (dropped.status === 'rejected') throw dropped.reason;
  return ended.value;
}
