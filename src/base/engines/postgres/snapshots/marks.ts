import { isMark, madeOnDemand, publicSchema } from './description.ts';

/**
 * Queries whose column `source` has statements for a snapshot. They restore what the extension keeps in the catalogs, and no dump
 * shows. All of it describes the tables on the shards, so nothing may be decided again.
 */

const sharded = `(SELECT ftrelid FROM pg_foreign_table JOIN pg_foreign_server AS server ON server.oid = ftserver
                    JOIN pg_class ON pg_class.oid = ftrelid WHERE srvname = 'kluster' AND relpersistence <> 't')`;

const address = (catalog: string, id: string): string =>
  `(SELECT format('(pg_get_object_address(%L, %L, %L)).objid', type, object_names, object_args)
      FROM pg_identify_object_as_address(${catalog}, ${id}, 0))`;

/** The keys of partitions, with the keys that users have defined. */
const inheritedKeys = `
  WITH RECURSIVE keys AS (
    SELECT oid, conrelid AS root, conname AS root_name FROM pg_constraint WHERE contype = 'f' AND conparentid = 0
    UNION ALL SELECT below.oid, root, root_name FROM keys JOIN pg_constraint AS below ON conparentid = keys.oid)
  SELECT oid, conname, concat_ws(' ', root::regclass, root_name, conrelid::regclass, confrelid::regclass) AS place
    FROM keys JOIN pg_constraint USING (oid)
   WHERE conparentid <> 0 AND NOT pg_is_other_temp_schema(connamespace)`;

/** Functions that were replaced by volatile ones, although an index or a column needs them. */
const formerlyImmutable = `pg_proc WHERE provolatile <> 'i' AND oid IN (
  SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND (classid = 'pg_class'::regclass OR objid IN (
    SELECT oid FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated <> '')))
  AND NOT pg_is_other_temp_schema(pronamespace)`;

/** Columns with NOT NULL that a child has dropped. */
const stricterThanChild = `pg_attribute AS own WHERE attnotnull AND attnum > 0 AND EXISTS (
  SELECT FROM pg_inherits JOIN pg_attribute ON attrelid = inhrelid WHERE inhparent = own.attrelid AND attname = own.attname AND NOT attnotnull)`;

/**
 * PL/pgSQL that follows the object with this `address` at once. A database can come to states in which the statements of its dump
 * would fail, or do something else.
 */
export const selectCorrections = `
  SELECT tableoid || '.' || oid AS address, format($$UPDATE pg_proc SET provolatile = 'i' WHERE oid = %L::regprocedure$$, oid::regprocedure) AS source
    FROM ${formerlyImmutable}
  UNION ALL
  SELECT 'pg_class'::regclass::oid || '.' || attrelid,
         format('UPDATE pg_attribute SET attnotnull = false WHERE attrelid = %L::regclass AND attnum = %s', attrelid::regclass, attnum)
    FROM ${stricterThanChild}
  UNION ALL
  SELECT tableoid || '.' || oid, format($$UPDATE pg_class SET relpersistence = 'u' WHERE oid = %L::regclass$$, oid::regclass)
    FROM pg_class WHERE relkind = 'p' AND relpersistence = 'u'
  UNION ALL
  SELECT own.tableoid || '.' || own.oid, format('ALTER DOMAIN %s DROP DEFAULT', own.oid::regtype)
    FROM pg_type AS own JOIN pg_type AS base ON base.oid = own.typbasetype WHERE own.typdefaultbin IS NULL AND base.typdefaultbin IS NOT NULL
  UNION ALL
  SELECT DISTINCT 'pg_type'::regclass::oid || '.' || rngtypid,
         format($$UPDATE pg_proc SET proname = %L WHERE prorettype = %L::regtype AND prosrc ~ 'range_constructor'$$, proname, prorettype::regtype)
    FROM pg_range JOIN pg_proc ON prorettype IN (rngtypid, rngmultitypid) AND prosrc ~ '^(multi)?range_constructor.$' WHERE rngtypid >= 16384
  UNION ALL
  SELECT tableoid || '.' || oid, format($$WITH own AS (UPDATE pg_extension SET extowner = %1$L::regrole WHERE extname = %2$L AND extowner = 10 RETURNING tableoid, *)
                   INSERT INTO pg_shdepend SELECT pg_database.oid, own.tableoid, own.oid, 0, 'pg_authid'::regclass, extowner, 'o'
                     FROM own, pg_database WHERE datname = current_database()$$, extowner::regrole, extname)
    FROM pg_extension WHERE extowner >= 16384`;

const arrayTypes = `pg_type AS own JOIN pg_type AS element ON element.typarray = own.oid
   WHERE own.oid >= 16384 AND NOT pg_is_other_temp_schema(own.typnamespace)`;
const usualArrayName = "('_' || element.typname)::name";

/** PL/pgSQL, in this order. */
export const markQueries: readonly string[] = [
  // A restore has given the table another shard number.
  `SELECT format($$UPDATE pg_foreign_table SET ftoptions = array_replace(%L::text[], %L, (SELECT one FROM unnest(ftoptions) AS one WHERE one ~ '^shard='))
                    WHERE ftrelid = %L::regclass$$,
                 ftoptions, (SELECT one FROM unnest(ftoptions) AS one WHERE one ~ '^shard=[0-9]'), ftrelid::regclass) AS source
     FROM pg_foreign_table WHERE ftrelid IN ${sharded} AND ftoptions::text !~ '^.shard=[0-9]+,managed=true.$'`,
  `SELECT format('UPDATE pg_attribute SET attfdwoptions = %L WHERE attrelid = %L::regclass AND attnum = %s',
                 attfdwoptions, attrelid::regclass, attnum) AS source
     FROM pg_attribute JOIN pg_class ON oid = attrelid WHERE attfdwoptions IS NOT NULL AND NOT attisdropped AND relpersistence <> 't'`,
  // pg_dump spells the list of SET … FROM CURRENT in its own way.
  `SELECT format('UPDATE pg_proc SET proconfig[%s] = %L WHERE oid = %L::regprocedure', place, one, oid::regprocedure) AS source
     FROM pg_proc, unnest(proconfig) WITH ORDINALITY AS settings (one, place)
    WHERE one ~ '^search_path=' AND NOT pg_is_other_temp_schema(pronamespace)
      AND (pg_proc.tableoid, oid) NOT IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'e')
      AND one !~ '^search_path=[a-z_]+(, [a-z_]+)*$'`,
  // In two steps, because two keys may swap their names.
  `SELECT format($$UPDATE pg_constraint SET conname = 'kluster$' || oid WHERE contype = 'f' AND conparentid <> 0;
                   UPDATE pg_constraint SET conname = %L::jsonb ->> replace(place, '"', '') FROM (%s) AS made WHERE made.oid = pg_constraint.oid$$,
                 jsonb_object_agg(replace(place, '"', ''), conname), $keys$${inheritedKeys}$keys$) AS source
     FROM (${inheritedKeys}) AS keys HAVING count(*) > 0`,
  // A dump names the constraint of a trigger like the trigger, but each can be renamed alone.
  `SELECT format($$UPDATE pg_constraint SET conname = 'kluster$' || oid WHERE contype = 't' AND conrelid = %1$L::regclass;
                   UPDATE pg_constraint SET conname = %2$L::jsonb ->> tgname FROM pg_trigger
                    WHERE tgconstraint = pg_constraint.oid AND contype = 't' AND conrelid = %1$L::regclass$$,
                 conrelid::regclass, jsonb_object_agg(tgname, conname)) AS source
     FROM pg_constraint JOIN pg_trigger ON tgconstraint = pg_constraint.oid
    WHERE contype = 't' AND NOT pg_is_other_temp_schema(connamespace) GROUP BY conrelid HAVING bool_or(tgname <> conname)`,
  `SELECT format('UPDATE pg_proc SET provolatile = %L WHERE oid = %L::regprocedure', provolatile, oid::regprocedure) AS source FROM ${formerlyImmutable}`,
  `SELECT format('UPDATE pg_attribute SET attnotnull = true WHERE attrelid = %L::regclass AND attnum = %s', attrelid::regclass, attnum) AS source
     FROM ${stricterThanChild}`,
  `SELECT format('UPDATE pg_index SET indisvalid = false WHERE indexrelid = %L::regclass', oid::regclass) AS source
     FROM pg_index JOIN pg_class ON oid = indexrelid WHERE relkind = 'I' AND relpersistence <> 't' AND NOT indisvalid`,
  // A key that has named no columns refers to the primary key, also if an earlier index fits.
  `SELECT format($$UPDATE pg_depend SET refobjid = %1$L::regclass FROM pg_constraint WHERE (conrelid, conname) = (%2$L::regclass, %3$L)
                      AND (classid, objid, refobjid) = (pg_constraint.tableoid, oid, conindid);
                   UPDATE pg_constraint SET conindid = %1$L::regclass WHERE (conrelid, conname) = (%2$L::regclass, %3$L)$$,
                 conindid::regclass, conrelid::regclass, conname) AS source
     FROM pg_constraint WHERE contype = 'f' AND NOT pg_is_other_temp_schema(connamespace)
      AND EXISTS (SELECT FROM pg_index WHERE indrelid = confrelid AND indisunique AND indexrelid < conindid)`,
  `SELECT format('COMMENT ON CONSTRAINT %I ON %s IS %L', conname, conrelid::regclass, description) AS source
     FROM pg_constraint JOIN pg_description ON (classoid, objoid) = (pg_constraint.tableoid, oid)
    WHERE NOT conislocal AND NOT pg_is_other_temp_schema(connamespace)`,
  // An index keeps the former name of a renamed column, and later partitions and LIKE name their indexes by it.
  `SELECT format($$UPDATE pg_attribute SET attname = 'kluster$' || attnum WHERE attrelid = %1$L::regclass;
                   UPDATE pg_attribute SET attname = (%2$L::name[])[attnum] WHERE attrelid = %1$L::regclass$$,
                 indexrelid::regclass, array_agg(own.attname ORDER BY own.attnum)) AS source
     FROM pg_index JOIN pg_class ON oid = indexrelid JOIN pg_attribute AS own ON own.attrelid = indexrelid
     LEFT JOIN pg_attribute AS indexed ON (indexed.attrelid, indexed.attnum) = (indrelid, indkey[own.attnum - 1])
    WHERE indexrelid >= 16384 AND relpersistence <> 't' AND (indisvalid OR relkind = 'I')
    GROUP BY indexrelid HAVING bool_or(own.attname IS DISTINCT FROM indexed.attname)`,

  // Where the usual name of an array type was taken, its name depends on the history.
  `SELECT format($$UPDATE pg_type SET typname = 'kluster$' || oid WHERE oid IN (SELECT own.oid FROM ${arrayTypes});
                   UPDATE pg_type AS own SET typname = coalesce((SELECT value::name FROM json_each_text(%L) WHERE key::regtype = element.oid), ${usualArrayName})
                     FROM pg_type AS element WHERE element.typarray = own.oid AND own.typname = 'kluster$' || own.oid$$,
                 json_object_agg(element.oid::regtype::text, own.typname)) AS source
     FROM ${arrayTypes} AND own.typname <> ${usualArrayName} HAVING count(*) > 0`,

  // pg_dump takes what initdb has made for granted, also for a schema that has lost or got the name public.
  `SELECT 'COMMENT ON SCHEMA public IS NULL' AS source
     FROM pg_namespace LEFT JOIN pg_description ON (classoid, objoid) = (pg_namespace.tableoid, oid) WHERE nspname = 'public' AND description IS NULL`,
  `SELECT format('GRANT %s ON %s TO %s %s', privilege_type, name, CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
                 CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END) AS source
     FROM (SELECT 'SCHEMA ' || oid::regnamespace, (aclexplode(nspacl)).* FROM pg_namespace WHERE oid = ${publicSchema} AND nspname <> 'public'
           UNION ALL SELECT * FROM (
             SELECT 'SCHEMA information_schema', (aclexplode(nspacl)).* FROM pg_namespace WHERE nspname = 'information_schema'
             UNION ALL SELECT oid::regclass::text, (aclexplode(relacl)).* FROM pg_class WHERE relnamespace = to_regnamespace('information_schema')
           ) AS standard WHERE grantee NOT IN (0, 10)) AS granted (name)`,

  `SELECT $$DELETE FROM pg_depend AS d WHERE ${isMark}$$ AS source`,
  `SELECT format('INSERT INTO pg_depend VALUES (%s, %s, %s, %s, %s, %s, %L)', classid, ${address('classid', 'objid')}, objsubid,
                 refclassid, ${address('refclassid', 'refobjid')}, refobjsubid, deptype) AS source
     FROM pg_depend AS d
    WHERE (${isMark} OR deptype = 'e' AND classid = 'pg_class'::regclass AND objid IN (SELECT oid FROM ${madeOnDemand}))
      AND (pg_identify_object(classid, objid, 0)).schema !~ '^pg_temp_'`,
  // Index columns contain these numbers.
  `SELECT format('UPDATE pg_enum SET enumsortorder = -1e6 - enumsortorder WHERE enumtypid = %1$L::regtype;
                  UPDATE pg_enum SET enumsortorder = (%2$L::jsonb ->> enumlabel)::real WHERE enumtypid = %1$L::regtype',
                 enumtypid::regtype, jsonb_object_agg(enumlabel, enumsortorder::text)) AS source
     FROM pg_enum JOIN pg_type ON pg_type.oid = enumtypid WHERE NOT pg_is_other_temp_schema(typnamespace) GROUP BY enumtypid`,
  `SELECT format('INSERT INTO kluster.enum_labels SELECT oid, enumtypid, %L FROM pg_enum WHERE enumtypid = %L::regtype AND enumlabel = %L',
                 stored, enumtypid::regtype, enumlabel) AS source
     FROM kluster.enum_labels JOIN pg_enum ON pg_enum.oid = value JOIN pg_type ON pg_type.oid = enumtypid
    WHERE NOT pg_is_other_temp_schema(typnamespace)`,
  `SELECT 'DELETE FROM kluster.sequences' AS source`,
  `SELECT format($$INSERT INTO kluster.sequences SELECT * FROM jsonb_populate_record(NULL::kluster.sequences, %L || jsonb_build_object('relid', %L::regclass::oid))$$,
                 to_jsonb(own) - 'relid', relid::regclass) AS source
     FROM kluster.sequences AS own JOIN pg_sequence ON seqrelid = relid`,
];

/** The gate for writes. A restored cluster skips this statement. */
export const selectGate = `
  SELECT format('ALTER SERVER kluster OPTIONS (%s)', string_agg(format('ADD %I %L', option_name, option_value), ', ')) AS source
    FROM pg_foreign_server, pg_options_to_table(srvoptions) WHERE srvname = 'kluster' HAVING count(*) > 0`;

/** A view of an early version has no stored rows, and runs its query. The functions of its indexes may need the usual search path. */
export const selectFilledViews = `
  SELECT oid::text, pg_get_userbyid(relowner)::text AS owner, content::text, 
         format('SET LOCAL search_path = "$user", public; REFRESH MATERIALIZED VIEW %s', oid::regclass) AS source
    FROM pg_class LEFT JOIN kluster.view_contents ON relid = oid WHERE relkind = 'm' AND (relispopulated OR content IS NOT NULL)`;
