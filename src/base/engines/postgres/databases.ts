import Type, { type Static } from 'typebox';
import { quoteText } from './quote.ts';

const TextOrNull = Type.Union([Type.String(), Type.Null()]);

export const DatabaseLocale = Type.Object({
  provider: Type.Enum(['libc', 'icu', 'builtin']),
  collate: Type.String(),
  ctype: Type.String(),
  /** For other providers than libc. */
  name: TextOrNull,
  rules: TextOrNull,
});
export type DatabaseLocale = Static<typeof DatabaseLocale>;

/** A query for the locale in a row of `pg_database`, whose columns differ between versions of PostgreSQL. */
export const selectLocale = (row: string): string => `
  SELECT CASE part ->> 'datlocprovider' WHEN 'i' THEN 'icu' WHEN 'b' THEN 'builtin' ELSE 'libc' END AS provider,
         part ->> 'datcollate' AS collate, part ->> 'datctype' AS ctype,
         coalesce(part ->> 'datlocale', part ->> 'daticulocale') AS name, part ->> 'daticurules' AS rules
    FROM to_jsonb(${row}) AS part`;

/** For CREATE DATABASE. */
export const localeOptions = ({ provider, collate, ctype, name, rules }: DatabaseLocale): string =>
  [
    `LC_COLLATE ${quoteText(collate)} LC_CTYPE ${quoteText(ctype)}`,
    ...(name === null ? [] : [`LOCALE_PROVIDER ${provider} ${provider}_locale ${quoteText(name)}`]),
    ...(rules === null ? [] : [`ICU_RULES ${quoteText(rules)}`]),
  ].join(' ');

/** A condition for `pg_database` of a compute node. Since extension 1.9, the manager also gets into closed databases. */
export const admitsManager = `(datconnlimit <> -2 AND (datallowconn OR datname <> 'template0' AND EXISTS (
  SELECT FROM pg_extension WHERE extname = 'kluster' AND split_part(extversion, '.', 2)::int >= 9)))`;

/** The same without an unused template1, where a session would delay each CREATE DATABASE. */
export const mayHaveTables = `(${admitsManager} AND (datname <> 'template1' OR EXISTS (
  SELECT FROM pg_shdepend WHERE dbid = pg_database.oid AND classid = 'pg_class'::regclass AND deptype = 'o')))`;
