import Type from 'typebox';
import { DatabaseLocale, selectLocale } from '../../../../../base/engines/postgres/databases.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import type { Finding } from '../../../core/findings.ts';
import { typedRows } from '../definitions/catalog-query.ts';

const codePoints = 'C.UTF-8';
const firstWithBuiltin = 170_000;

const ofLibrary = (name: string): DatabaseLocale => ({
  provider: 'libc',
  collate: name,
  ctype: name,
  name: null,
  rules: null,
});

const ordersByBytes = ({ provider, collate }: DatabaseLocale): boolean =>
  provider === 'builtin' || (provider === 'libc' && /^(?:C|POSIX)(?:\.|$)/u.test(collate));

/** Every cluster accepts it. */
const isUsual = ({ provider, collate, ctype }: DatabaseLocale): boolean =>
  provider === 'libc' && [collate, ctype].every((name) => name === 'C' || name === codePoints);

/** As `--locale` takes it. */
const orderOf = ({ provider, collate, name }: DatabaseLocale): string =>
  name === null ? collate : `${provider}:${name}`;

/** The cluster has only this encoding. */
const inUtf8 = (name: string): string =>
  /^(?:C|POSIX)$/u.test(name) ? 'C' : name.replace(/^([^.@]*)[^@]*(?:@euro)?/u, '$1.UTF-8');

const normal = (locale: DatabaseLocale): DatabaseLocale => ({
  ...locale,
  collate: inUtf8(locale.collate),
  ctype: inUtf8(locale.ctype),
});

const icuFor = ({ name, collate }: DatabaseLocale): string =>
  `icu:${name ?? /^[a-z]{2,3}(?:[_-][A-Z]{2})?/u.exec(collate)?.[0].replace('_', '-') ?? 'und'}`;

/** Undefined if there is no such database. Default: that of the session. */
export async function readLocale(
  session: SqlSession,
  database: string | null = null,
): Promise<DatabaseLocale | undefined> {
  const query = `SELECT locale.* FROM pg_database d, LATERAL (${selectLocale('d')}) AS locale WHERE datname = coalesce($1, current_database())`;
  return (await typedRows(session, DatabaseLocale, query, [database]))[0];
}

/** With musl, as in Alpine's images, every locale has the order of bytes. */
async function localeInEffect(source: SqlSession): Promise<DatabaseLocale> {
  const locale = await readLocale(source);
  if (locale === undefined) throw new TypeError('the source does not list its own database');
  const [order] = await typedRows(
    source,
    Type.Object({ isBytewise: Type.Boolean() }),
    `SELECT bool_and(chr(code) < chr(code + 1)) AS "isBytewise" FROM generate_series(32, 125) AS code`,
  );
  const isOnlyName = locale.provider === 'libc' && !ordersByBytes(locale) && order?.isBytewise === true;
  return isOnlyName ? ofLibrary(codePoints) : normal(locale);
}

/** A collation of the source with the order of this locale; null if it has none. */
async function collationLike(source: SqlSession, locale: DatabaseLocale): Promise<string | null> {
  if (locale.rules !== null) return null;
  const language =
    locale.name === null ? locale.collate.replace('UTF-8', 'utf8') : `${locale.name.replace('_', '-')}-x-icu`;
  const [found] = await source.rows(
    'SELECT collname::text FROM pg_collation WHERE collname IN ($1, $2) AND pg_collation_is_visible(oid) ORDER BY 1 DESC',
    ordersByBytes(locale) ? ['C.utf8', 'C'] : [language, language],
  );
  return found === undefined ? null : textOf(found, 'collname');
}

const warning = (object: string, problem: string, advice: string): Finding => ({
  severity: 'warning',
  topic: 'setting',
  object,
  problem,
  advice,
});

const slowOrder = (locale: DatabaseLocale): Finding =>
  warning(
    'indexes on text',
    `With ${locale.collate} of the C library, they serve only equality in the cluster. ORDER BY … LIMIT, <, BETWEEN, min and max of text read all rows that the other conditions leave.`,
    `With --locale ${icuFor(locale)}, indexes serve these too. ICU orders punctuation and spaces differently.`,
  );

const orderCosts = (locale: DatabaseLocale): Finding[] =>
  locale.provider === 'libc' && !ordersByBytes(locale) ? [slowOrder(locale)] : [];

export const refusedLocale = (locale: DatabaseLocale, reason: string): Finding => ({
  severity: 'error',
  topic: 'setting',
  object: 'locale',
  problem: `The cluster refuses the locale ${orderOf(locale)}: ${reason}.`,
  advice: `Install it on the machines of all compute nodes and restart these. Or choose --locale ${icuFor(locale)} for the order of the language, or --locale ${codePoints} for that of code points.`,
});

const replacedLocale = (locale: DatabaseLocale, reason: string): Finding =>
  warning(
    'locale',
    `${refusedLocale(locale, reason).problem} The database gets ${codePoints} instead.`,
    `To keep the order of the language, choose --locale ${icuFor(locale)}, or install the locale on the machines of all compute nodes and restart these.`,
  );

const uncheckedOrder = warning(
  'constraints on text',
  'The source has no collation with the order of the cluster. So it was not checked whether the rows satisfy their constraints and partition bounds in that order.',
  'Look for those that compare text with < or >.',
);

function wantedLocale(own: DatabaseLocale, choice: string | undefined, version: number): DatabaseLocale {
  if (choice?.startsWith('icu:') === true)
    return { ...ofLibrary(codePoints), provider: 'icu', name: choice.slice('icu:'.length) };
  if (choice !== undefined) return ofLibrary(choice);
  if (own.provider !== 'builtin' || version >= firstWithBuiltin) return own;
  return ofLibrary(own.name === 'C' ? 'C' : codePoints);
}

const compare = (own: DatabaseLocale, locale: DatabaseLocale) => ({
  keepsOrder:
    [own, locale].every(ordersByBytes) || (orderOf(own) === orderOf(locale) && own.rules === locale.rules),
  keepsLetters: own.ctype === locale.ctype && own.name === locale.name,
});

export interface ChosenLocale {
  readonly locale: DatabaseLocale;
  /** Whether letters have the same cases and classes as on the source. */
  readonly keepsLetters: boolean;
  /** If the order changes: a collation of the source that has the new one. */
  readonly newOrder: string | null;
  readonly findings: readonly Finding[];
}

/** `target.locale`: that of an existing database, which cannot change. `refusalOf`: asks the cluster. */
export async function chooseLocale(
  source: SqlSession,
  target: { readonly locale: DatabaseLocale | undefined; readonly version: number },
  choice: string | undefined,
  refusalOf: (locale: DatabaseLocale) => Promise<string | null>,
): Promise<ChosenLocale> {
  const own = await localeInEffect(source);
  const wanted = wantedLocale(own, choice, target.version);
  const mayGiveWay = choice === undefined && target.locale === undefined && !isUsual(wanted);
  const refusal = mayGiveWay ? await refusalOf(wanted) : null;
  // Not ICU, whose index columns could make the cluster refuse a table.
  const locale = refusal === null ? normal(target.locale ?? wanted) : ofLibrary(codePoints);
  const { keepsOrder, keepsLetters } = compare(own, locale);
  const advice =
    target.locale === undefined
      ? 'Check whether applications rely on it.'
      : 'The database exists in the cluster, and keeps its locale. Drop it, or name a new one with --database.';
  const findings = orderCosts(locale);
  const newOrder = keepsOrder ? null : await collationLike(source, locale);
  if (refusal !== null) findings.push(replacedLocale(wanted, refusal));
  if (!keepsOrder && newOrder === null) findings.push(uncheckedOrder);
  if (choice !== undefined && orderOf(normal(wanted)) !== orderOf(locale))
    findings.push({
      ...warning('locale', `It is ${orderOf(locale)}, not ${choice}.`, advice),
      severity: 'error',
    });
  if (!keepsOrder)
    findings.push(
      warning(
        'collation',
        `The source orders text by ${orderOf(own)}, and the cluster by ${orderOf(locale)}. This changes ORDER BY, <, min and max of text, but not equality.`,
        advice,
      ),
    );
  if (!keepsLetters)
    findings.push(
      warning(
        'character classes',
        'With the locale of the cluster, upper, lower and initcap, ILIKE and regular expressions can treat letters beyond ASCII differently. This concerns unique indexes that use them too.',
        advice,
      ),
    );
  return { locale, keepsLetters, newOrder, findings };
}
