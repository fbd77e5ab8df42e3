import { isUserRelation } from './catalog-query.ts';
import { calledFunctions, isOwn, type ObjectKind } from './object-kind.ts';

/**
 * For a row of pg_constraint with the alias `k`: rows of the source may violate this check. It is NOT VALID, or depends on more
 * than the row, such as the time or another table. pg_depend has no rows for built-in functions, so the expression is searched.
 */
export const isUnprovenCheck = `(NOT k.convalidated OR k.conbin::text ~ '[{]SQLVALUEFUNCTION ' OR EXISTS (
  SELECT FROM regexp_matches(k.conbin::text, ':(?:op)?funcid ([0-9]+)', 'g') AS found (numbers)
    JOIN pg_proc called ON called.oid = found.numbers[1]::oid WHERE called.provolatile <> 'i'))`;

/** Such a check is no part of CREATE TABLE either if it calls a function, because the function can need the table. */
export const isSeparateCheck = `(${isUnprovenCheck} OR EXISTS (${calledFunctions('pg_constraint', 'k.oid')}))`;

/**
 * Until the cut-over is done, an unproven check holds for all sessions but those of the import. Then the real one replaces it
 * in one transaction. `alter`: the beginning of the statements.
 */
function checkColumns(alter: string): string {
  const add = (text: string): string => `format('%s ADD CONSTRAINT %I %s', ${alter}, k.conname, ${text})`;
  const real = 'pg_get_constraintdef(k.oid)';
  const lenient = `format('CHECK (CASE WHEN current_setting(%L) = %L THEN true ELSE %s END) %s', 'session_replication_role', 'replica',
                          pg_get_expr(k.conbin, k.conrelid), CASE WHEN k.connoinherit THEN 'NO INHERIT' END)`;
  return `k.oid::int8, ARRAY[${add(`CASE WHEN ${isUnprovenCheck} THEN ${lenient} ELSE ${real} END`)}] AS statements,
    ARRAY(SELECT format('%s DROP CONSTRAINT %I; %s %s', ${alter}, k.conname, ${add(real)}, CASE WHEN k.convalidated THEN 'NOT VALID' END)
           WHERE ${isUnprovenCheck}) AS last,
    ARRAY(SELECT format('%s VALIDATE CONSTRAINT %I', ${alter}, k.conname) WHERE k.convalidated AND ${isUnprovenCheck}) AS validations`;
}

/** Apart from their domain, because they can call a function that takes it. */
export const domainChecks: ObjectKind = {
  catalog: 'pg_constraint',
  query: `SELECT ${checkColumns("'ALTER DOMAIN ' || t.oid::regtype")} FROM pg_constraint k JOIN pg_type t ON t.oid = k.contypid
           WHERE k.contype = 'c' AND ${isOwn('pg_type', 't', 'typnamespace')}`,
};

export const tableChecks: ObjectKind = {
  catalog: 'pg_constraint',
  query: `SELECT ${checkColumns("'ALTER TABLE ' || c.oid::regclass")} FROM pg_constraint k JOIN pg_class c ON c.oid = k.conrelid
           WHERE k.contype = 'c' AND k.conislocal AND c.relkind IN ('r', 'p') AND ${isUserRelation('c')} AND ${isSeparateCheck}`,
};
