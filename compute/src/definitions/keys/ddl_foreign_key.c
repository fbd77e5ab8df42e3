/*
 * ddl_foreign_key.c: FOREIGN KEY and REFERENCES of sharded tables.
 *
 * PostgreSQL creates foreign keys only for ordinary tables. Here they are only entries in the catalogs
 * (foreign_key.h). The checks and SQLSTATEs are the same as in PostgreSQL. Keys beyond the limits of InnoDB become compute
 * keys (compute_key.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "catalog/pg_amop.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_opclass.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "parser/parse_coerce.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/compat.h"
#include "constraints/reference.h"
#include "definitions/distribution/partitions.h"
#include "definitions/keys/ddl_foreign_key.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "table/dump.h"
#include "table/foreign_key_entry.h"
#include "definitions/keys/ddl_foreign_key_partition.h"
#include "definitions/keys/ddl_foreign_key_place.h"
#include "table/foreign_key.h"
#include "table/part.h"
#include "table/table_shape.h"
#include "types/type_map.h"

/* A foreign key that is being created. */
typedef struct Making
{
	const Constraint *constraint;
	bool with_partitions; /* ONLY was not written */
	Relation relation;
	Relation referenced;
	Oid classes[INDEX_MAX_KEYS]; /* of the referenced key, in the order of the columns */
	KlusterForeignKeyEntry entry;
} Making;

static void
refuse(const Making *making, const char *reason)
{
	kluster_refuse_foreign_key(making->entry.name, making->relation, reason);
}

static bool
has_action(const Constraint *constraint, char action)
{
	return constraint->fk_del_action == action || constraint->fk_upd_action == action;
}

static bool
has_form_of_mysql(const Constraint *constraint)
{
	if (list_length(list_union(NIL, constraint->fk_attrs)) < list_length(constraint->fk_attrs))
		return false;
	/* With one column, MATCH FULL means the same as MATCH SIMPLE. */
	return (constraint->fk_matchtype != FKCONSTR_MATCH_FULL || list_length(constraint->fk_attrs) == 1) &&
		   !has_action(constraint, FKCONSTR_ACTION_SETDEFAULT) && constraint->fk_del_set_cols == NIL;
}

/* The same errors as in PostgreSQL. */
static void
check_partitioned(const Making *making)
{
	const char *wrong = NULL;

	if (making->relation->rd_rel->relkind != RELKIND_PARTITIONED_TABLE)
		return;
	if (!making->with_partitions)
		wrong = "cannot use ONLY for foreign key on partitioned table \"%s\" referencing relation \"%s\"";
	else if (making->constraint->skip_validation && !making->constraint->initially_valid &&
			 !kluster_acts_as_ordinary(RelationGetRelid(making->relation)))
		wrong = "cannot add NOT VALID foreign key on partitioned table \"%s\" referencing relation \"%s\"";
	if (wrong != NULL)
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg_internal(wrong, RelationGetRelationName(making->relation),
										RelationGetRelationName(making->referenced))));
}

/* Earlier versions accepted such keys, and ignored SET LOGGED. Their tables can still be altered and restored. */
static bool
newly_refers_to_unlogged(const Making *making)
{
	return RelationIsPermanent(making->relation) && !RelationIsPermanent(making->referenced) &&
		   !kluster_replaying() && !OidIsValid(making->constraint->old_pktable_oid) &&
		   !kluster_restores_dump() && !kluster_manages_parts();
}

static void
check_referenced(const Making *making)
{
	char kind = making->referenced->rd_rel->relkind;

	if (kind != RELKIND_RELATION && kind != RELKIND_PARTITIONED_TABLE &&
		!kluster_is_sharded(RelationGetRelid(making->referenced)))
		ereport(ERROR,
				(errcode(ERRCODE_WRONG_OBJECT_TYPE), errmsg("referenced relation \"%s\" is not a table",
															RelationGetRelationName(making->referenced))));
	if (making->referenced->rd_rel->relpersistence == RELPERSISTENCE_TEMP || newly_refers_to_unlogged(making))
		ereport(ERROR, (errcode(ERRCODE_INVALID_TABLE_DEFINITION),
						errmsg("constraints on permanent tables may reference only permanent tables")));
	kluster_check_linkable(making->entry.name, making->relation, making->referenced);
}

/* The attribute numbers of the columns with these names. */
static int
find_columns(Relation relation, List *names, AttrNumber *columns)
{
	int count = 0;
	ListCell *cell;

	foreach(cell, names)
	{
		AttrNumber number = get_attnum(RelationGetRelid(relation), strVal(lfirst(cell)));

		if (number == InvalidAttrNumber)
			ereport(ERROR, (errcode(ERRCODE_UNDEFINED_COLUMN),
							errmsg("column \"%s\" referenced in foreign key constraint does not exist",
								   strVal(lfirst(cell)))));
		if (number < 0)
			ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
							errmsg("system columns cannot be used in foreign keys")));
		if (count >= INDEX_MAX_KEYS)
			ereport(ERROR, (errcode(ERRCODE_TOO_MANY_COLUMNS),
							errmsg("cannot have more than %d keys in a foreign key", INDEX_MAX_KEYS)));
		columns[count++] = number;
	}
	return count;
}

static void
find_set_columns(Making *making)
{
	KlusterForeignKeyEntry *entry = &making->entry;
	AttrNumber named[INDEX_MAX_KEYS];
	int count = find_columns(making->relation, making->constraint->fk_del_set_cols, named);
	Bitmapset *own = NULL;
	Bitmapset *seen = NULL;

	for (int i = 0; i < entry->count; i++)
		own = bms_add_member(own, entry->columns[i]);
	for (int i = 0; i < count; i++)
	{
		if (!bms_is_member(named[i], own))
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_COLUMN_REFERENCE),
					 errmsg("column \"%s\" referenced in ON DELETE SET action must be part of foreign key",
							strVal(list_nth(making->constraint->fk_del_set_cols, i)))));
		if (!bms_is_member(named[i], seen))
			entry->set_columns[entry->set_count++] = named[i];
		seen = bms_add_member(seen, named[i]);
	}
}

static void
check_generated(const Making *making)
{
	for (int i = 0; i < making->entry.count; i++)
	{
		const Constraint *constraint = making->constraint;
		bool on_update = constraint->fk_upd_action == FKCONSTR_ACTION_SETNULL ||
						 constraint->fk_upd_action == FKCONSTR_ACTION_SETDEFAULT ||
						 constraint->fk_upd_action == FKCONSTR_ACTION_CASCADE;

		if (TupleDescAttr(RelationGetDescr(making->relation), making->entry.columns[i] - 1)->attgenerated ==
			'\0')
			continue;
		if (on_update || constraint->fk_del_action == FKCONSTR_ACTION_SETNULL ||
			constraint->fk_del_action == FKCONSTR_ACTION_SETDEFAULT)
			ereport(ERROR, (errcode(ERRCODE_SYNTAX_ERROR),
							errmsg("invalid %s action for foreign key constraint containing generated column",
								   on_update ? "ON UPDATE" : "ON DELETE")));
	}
}

/* Is it a key of exactly these columns? If so, stores their operator classes. */
static bool
is_key_of(Making *making, Relation index, int count)
{
	oidvector *classes;
	Datum datum;
	bool is_null;

	if (!index->rd_index->indisunique || !index->rd_index->indisvalid ||
		index->rd_index->indnkeyatts != count || !kluster_is_plain_index(index))
		return false;
	datum = SysCacheGetAttr(INDEXRELID, index->rd_indextuple, Anum_pg_index_indclass, &is_null);
	classes = (oidvector *) DatumGetPointer(datum);
	for (int i = 0; i < count; i++)
	{
		int position = 0;

		while (position < count &&
			   index->rd_index->indkey.values[position] != making->entry.referenced_columns[i])
			position++;
		if (position == count)
			return false;
		making->classes[i] = classes->values[position];
	}
	return true;
}

static void
check_distinct(const Making *making, int count)
{
	for (int i = 0; i < count; i++)
		for (int k = 0; k < i; k++)
			if (making->entry.referenced_columns[i] == making->entry.referenced_columns[k])
				ereport(ERROR, (errcode(ERRCODE_INVALID_FOREIGN_KEY),
								errmsg("foreign key referenced-columns list must not contain duplicates")));
}

static void
refuse_deferrable(Relation referenced, bool primary)
{
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errmsg("cannot use a deferrable %s for referenced table \"%s\"",
					primary ? "primary key" : "unique constraint", RelationGetRelationName(referenced))));
}

/* Finds the key with the named columns, or the primary key if none are named. */
static void
find_key(Making *making)
{
	Relation referenced = making->referenced;
	bool only_deferrable = false;
	bool named = making->constraint->pk_attrs != NIL;
	int count =
		named ? find_columns(referenced, making->constraint->pk_attrs, making->entry.referenced_columns) : 0;
	ListCell *cell;

	check_distinct(making, count);
	foreach(cell, RelationGetIndexList(referenced))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (!named && index->rd_index->indisprimary)
		{
			count = index->rd_index->indnkeyatts;
			memcpy(making->entry.referenced_columns, index->rd_index->indkey.values,
				   sizeof(AttrNumber) * count);
		}
		if ((named || index->rd_index->indisprimary) && is_key_of(making, index, count))
		{
			if (!index->rd_index->indimmediate)
				only_deferrable = true;
			else if (!OidIsValid(making->entry.index) ||
					 (index->rd_index->indisprimary && !kluster_follows_postgres()))
				making->entry.index = lfirst_oid(cell);
		}
		index_close(index, AccessShareLock);
	}
	if (!OidIsValid(making->entry.index) && only_deferrable)
		refuse_deferrable(referenced, !named);
	if (!OidIsValid(making->entry.index) && !named)
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_OBJECT),
						errmsg("there is no primary key for referenced table \"%s\"",
							   RelationGetRelationName(referenced))));
	if (!OidIsValid(making->entry.index))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_FOREIGN_KEY),
				 errmsg("there is no unique constraint matching given keys for referenced table \"%s\"",
						RelationGetRelationName(referenced))));
	if (count != making->entry.count)
		ereport(ERROR, (errcode(ERRCODE_INVALID_FOREIGN_KEY),
						errmsg("number of referencing and referenced columns for foreign key disagree")));
}

static Form_pg_attribute
own_column(const Making *making, int i)
{
	return TupleDescAttr(RelationGetDescr(making->relation), making->entry.columns[i] - 1);
}

static Form_pg_attribute
referenced_column(const Making *making, int i)
{
	return TupleDescAttr(RelationGetDescr(making->referenced), making->entry.referenced_columns[i] - 1);
}

/* Finds the operators with which PostgreSQL would compare; the catalogs must contain them. */
static void
find_operators(Making *making, int i)
{
	Oid family = get_opclass_family(making->classes[i]);
	Oid input = get_opclass_input_type(making->classes[i]);
	Oid own = getBaseType(own_column(making, i)->atttypid);
	Oid other = getBaseType(referenced_column(making, i)->atttypid);
	/* Together, because the operator class of enumerations and arrays takes any of them, but two of the same type. */
	Oid columns[2] = {other, own};
	Oid inputs[2] = {input, input};

	making->entry.among_referenced[i] = get_opfamily_member(family, input, input, BTEqualStrategyNumber);
	making->entry.between[i] = get_opfamily_member(family, input, own, BTEqualStrategyNumber);
	making->entry.among_own[i] = get_opfamily_member(family, own, own, BTEqualStrategyNumber);
	if ((!OidIsValid(making->entry.between[i]) || !OidIsValid(making->entry.among_own[i])) &&
		(own == other || can_coerce_type(2, columns, inputs, COERCION_IMPLICIT)))
	{
		making->entry.between[i] = making->entry.among_referenced[i];
		making->entry.among_own[i] = making->entry.among_referenced[i];
	}
	if (!OidIsValid(making->entry.between[i]) || !OidIsValid(making->entry.among_own[i]))
		ereport(ERROR, (errcode(ERRCODE_DATATYPE_MISMATCH),
						errmsg("foreign key constraint \"%s\" cannot be implemented", making->entry.name),
						errdetail("Key columns \"%s\" and \"%s\" are of incompatible types: %s and %s.",
								  NameStr(own_column(making, i)->attname),
								  NameStr(referenced_column(making, i)->attname),
								  format_type_be(own_column(making, i)->atttypid),
								  format_type_be(referenced_column(making, i)->atttypid))));
}

static char *
remote_type(Form_pg_attribute column, KlusterForm *form)
{
	KlusterType type;
	StringInfoData out;

	kluster_require_type(column->atttypid, column->atttypmod, NameStr(column->attname), &type);
	*form = type.form;
	initStringInfo(&out);
	kluster_append_column_type(&out, column->atttypid, column->atttypmod, NameStr(column->attname), 0);
	return out.data;
}

/* Returns whether InnoDB accepts the types in a foreign key, where only the lengths of text and bytes may differ. */
static bool
check_types(const Making *making, int i)
{
	Form_pg_attribute own = own_column(making, i);
	Form_pg_attribute other = referenced_column(making, i);
	KlusterForm form;
	char *other_type = remote_type(other, &form);
	char *own_type = remote_type(own, &form);

	if (kluster_shard_compares(own, other))
		return form == KLUSTER_TEXT || form == KLUSTER_BYTES || form == KLUSTER_PADDED ||
			   strcmp(own_type, other_type) == 0;
	if (!kluster_replaying() && !kluster_may_add_columns())
		refuse(
			making,
			psprintf(
				"shards cannot compare columns \"%s\" and \"%s\", and a compute node has an extension before 1.4",
				NameStr(own->attname), NameStr(other->attname)));
	return false;
}

/* Within one table MySQL has no columns that refer to themselves, and treats actions ON UPDATE like RESTRICT. */
static bool
is_special_self_reference(const Making *making)
{
	char action = making->constraint->fk_upd_action;

	return RelationGetRelid(making->relation) == RelationGetRelid(making->referenced) &&
		   (action == FKCONSTR_ACTION_CASCADE || action == FKCONSTR_ACTION_SETNULL ||
			memcmp(making->entry.columns, making->entry.referenced_columns,
				   sizeof(AttrNumber) * making->entry.count) == 0);
}

static void
check_allowed(const Making *making)
{
	Oid relid = RelationGetRelid(making->referenced);

	if (!object_ownercheck(RelationRelationId, RelationGetRelid(making->relation), GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, RelationGetRelationName(making->relation));
	if (pg_class_aclcheck(relid, GetUserId(), ACL_REFERENCES) == ACLCHECK_OK)
		return;
	for (int i = 0; i < making->entry.count; i++)
	{
		AclResult result =
			pg_attribute_aclcheck(relid, making->entry.referenced_columns[i], GetUserId(), ACL_REFERENCES);

		if (result != ACLCHECK_OK)
			aclcheck_error(result, OBJECT_TABLE, RelationGetRelationName(making->referenced));
	}
}

static void
check_name(const Making *making)
{
	if (making->constraint->conname != NULL &&
		ConstraintNameIsUsed(CONSTRAINT_RELATION, RelationGetRelid(making->relation), making->entry.name))
		ereport(ERROR, (errcode(ERRCODE_DUPLICATE_OBJECT),
						errmsg("constraint \"%s\" for relation \"%s\" already exists", making->entry.name,
							   RelationGetRelationName(making->relation))));
}

static List *
make(Making *making)
{
	bool suits_shard = has_form_of_mysql(making->constraint);

	check_partitioned(making);
	check_referenced(making);
	making->entry.count = find_columns(making->relation, making->constraint->fk_attrs, making->entry.columns);
	find_set_columns(making);
	check_generated(making);
	find_key(making);
	check_allowed(making);
	for (int i = 0; i < making->entry.count; i++)
	{
		find_operators(making, i);
		suits_shard = check_types(making, i) && suits_shard;
	}
	check_name(making);
	return kluster_add_foreign_key(making->relation, &making->entry,
								   suits_shard && !is_special_self_reference(making));
}

/* Earlier versions check the rows nevertheless, and call the key valid. */
static bool
stays_unchecked(const Constraint *constraint)
{
	static const char *const decision = "not valid";

	if (!constraint->skip_validation || constraint->initially_valid)
		return false;
	if (kluster_may_decide())
		kluster_decide(decision);
	return kluster_is_decided(decision) || kluster_loads_snapshot();
}

List *
kluster_define_foreign_key(Oid relid, Constraint *constraint, bool with_partitions)
{
	Making making = {.constraint = constraint,
					 .with_partitions = with_partitions,
					 .entry = {.match = constraint->fk_matchtype,
							   .on_update = constraint->fk_upd_action,
							   .on_delete = constraint->fk_del_action,
							   .deferrable = constraint->deferrable,
							   .deferred = constraint->initdeferred,
							   .not_valid = stays_unchecked(constraint)}};
	List *created;

	making.referenced = table_openrv(constraint->pktable, ShareRowExclusiveLock);
	making.relation = table_open(relid, ShareRowExclusiveLock);
	making.entry.referenced = RelationGetRelid(making.referenced);
	making.entry.name = constraint->conname != NULL
							? pstrdup(constraint->conname)
							: kluster_choose_foreign_key_name(making.relation, constraint->fk_attrs);
	created = make(&making);
	table_close(making.relation, NoLock);
	table_close(making.referenced, NoLock);
	CommandCounterIncrement();
	return created;
}

bool
kluster_alter_foreign_key(Oid relid, const AlterTableCmd *command)
{
	const Constraint *timing = kluster_altered_timing(command);
	Oid constraint = timing == NULL ? InvalidOid : get_relation_constraint_oid(relid, timing->conname, false);

	if (timing == NULL)
		return false;
	if (!list_member_oid(kluster_foreign_keys_of(relid, 0), constraint))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
						errmsg("constraint \"%s\" of relation \"%s\" is not a foreign key constraint",
							   timing->conname, get_rel_name(relid))));
	if (OidIsValid(kluster_read_foreign_key_entry(constraint)->parent))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("cannot alter constraint \"%s\" on relation \"%s\"", timing->conname,
							   get_rel_name(relid)),
						errhint("You may alter the constraint it derives from instead.")));
	kluster_set_foreign_key_timing(constraint, timing->deferrable, timing->initdeferred);
	return true;
}
