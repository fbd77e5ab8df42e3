import { firstUserOid, standsAlone } from './catalog-query.ts';
import { isOwn, type ObjectKind } from './object-kind.ts';

export const ownRoutine = isOwn('pg_proc', 'p', 'pronamespace');

const functions: ObjectKind = {
  catalog: 'pg_proc',
  query: `SELECT p.oid::int8, ARRAY[pg_get_functiondef(p.oid)] AS statements
            FROM pg_proc p WHERE p.prokind <> 'a' AND ${ownRoutine}`,
};

const functionOption = (option: string, column: string): string =>
  `'${option} = ' || nullif(${column}::oid, 0)::regproc`;

const operatorOption = (option: string, column: string): string =>
  `(SELECT format('${option} = OPERATOR(%s.%s)', other.oprnamespace::regnamespace, other.oprname)
      FROM pg_operator other WHERE other.oid = ${column})`;

/** The options of an aggregate's state. Those for moving windows have the prefix `m`. */
const stateOptions = (m: '' | 'm'): string =>
  `${functionOption(`${m}sfunc`, `a.agg${m}transfn`)}, '${m}stype = ' || nullif(a.agg${m}transtype, 0)::regtype,
   '${m}sspace = ' || nullif(a.agg${m}transspace, 0), '${m}initcond = ' || quote_literal(a.agg${m}initval),
   ${functionOption(`${m}finalfunc`, `a.agg${m}finalfn`)}, CASE WHEN a.agg${m}finalextra THEN '${m}finalfunc_extra' END,
   CASE WHEN a.agg${m}finalfn::oid <> 0 THEN '${m}finalfunc_modify = ' ||
        CASE a.agg${m}finalmodify WHEN 'r' THEN 'read_only' WHEN 's' THEN 'shareable' ELSE 'read_write' END END`;

const aggregates: ObjectKind = {
  catalog: 'pg_proc',
  query: `SELECT p.oid::int8, ARRAY[format('CREATE AGGREGATE %s.%I (%s) (%s)', p.pronamespace::regnamespace, p.proname,
                 coalesce(nullif(pg_get_function_arguments(p.oid), ''), '*'), concat_ws(', ', ${stateOptions('')}, ${stateOptions('m')},
                 ${functionOption('minvfunc', 'a.aggminvtransfn')}, ${functionOption('combinefunc', 'a.aggcombinefn')},
                 ${functionOption('serialfunc', 'a.aggserialfn')}, ${functionOption('deserialfunc', 'a.aggdeserialfn')},
                 ${operatorOption('sortop', 'a.aggsortop')}, CASE WHEN a.aggkind = 'h' THEN 'hypothetical' END,
                 'parallel = ' || CASE p.proparallel WHEN 's' THEN 'safe' WHEN 'r' THEN 'restricted' END))] AS statements
            FROM pg_proc p JOIN pg_aggregate a ON a.aggfnoid = p.oid WHERE ${ownRoutine}`,
};

/** An operator without a function exists only because another one names it, and comes with that. */
const operators: ObjectKind = {
  catalog: 'pg_operator',
  query: `SELECT o.oid::int8, ARRAY[format('CREATE OPERATOR %s.%s (%s)', o.oprnamespace::regnamespace, o.oprname, concat_ws(', ',
                 ${functionOption('function', 'o.oprcode')}, 'leftarg = ' || nullif(o.oprleft, 0)::regtype,
                 'rightarg = ' || nullif(o.oprright, 0)::regtype, ${operatorOption('commutator', 'o.oprcom')},
                 ${operatorOption('negator', 'o.oprnegate')}, ${functionOption('restrict', 'o.oprrest')},
                 ${functionOption('join', 'o.oprjoin')}, CASE WHEN o.oprcanhash THEN 'hashes' END,
                 CASE WHEN o.oprcanmerge THEN 'merges' END))] AS statements
            FROM pg_operator o WHERE o.oprcode::oid <> 0 AND ${isOwn('pg_operator', 'o', 'oprnamespace')}`,
};

const casts: ObjectKind = {
  catalog: 'pg_cast',
  query: `SELECT c.oid::int8, ARRAY[concat_ws(' ', format('CREATE CAST (%s AS %s)', c.castsource::regtype, c.casttarget::regtype),
                 CASE c.castmethod WHEN 'b' THEN 'WITHOUT FUNCTION' WHEN 'i' THEN 'WITH INOUT'
                      ELSE 'WITH FUNCTION ' || c.castfunc::regprocedure END,
                 CASE c.castcontext WHEN 'a' THEN 'AS ASSIGNMENT' WHEN 'i' THEN 'AS IMPLICIT' END)] AS statements
            FROM pg_cast c WHERE c.oid >= ${String(firstUserOid)} AND ${standsAlone('pg_cast', 'c.oid')}`,
};

export const routineKinds: readonly ObjectKind[] = [functions, aggregates, operators, casts];
