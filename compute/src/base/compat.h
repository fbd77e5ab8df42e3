/*
 * compat.h: differences between the supported PostgreSQL versions, 15 to 18.
 *
 * No other file depends on a version. Names that PostgreSQL has changed are defined here in their newest
 * form; other differences are hidden behind functions.
 */
#ifndef KLUSTER_COMPAT_H
#define KLUSTER_COMPAT_H

#include "access/attmap.h"
#include "access/htup_details.h"
#include "access/stratnum.h"
#include "catalog/index.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "catalog/pg_proc.h"
#include "catalog/dependency.h"
#include "commands/explain.h"
#include "commands/trigger.h"
#include "commands/user.h"
#include "commands/vacuum.h"
#include "common/jsonapi.h"
#include "executor/execPartition.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/appendinfo.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "parser/parse_node.h"
#include "parser/parse_relation.h"
#include "storage/latch.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "storage/sinvaladt.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/guc_tables.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "base/assertion.h"
#include "base/icu_key.h"

#if PG_VERSION_NUM < 150000 || PG_VERSION_NUM >= 190000
#error "The extension kluster is made for PostgreSQL 15 to 18."
#endif

#if PG_VERSION_NUM >= 160000
#include "nodes/queryjumble.h"
#include "varatt.h"
#else
#include "utils/queryjumble.h"
#endif

#if PG_VERSION_NUM >= 180000
#include "catalog/pg_constraint.h"
#include "commands/explain_format.h"
#include "commands/explain_state.h"
#endif

/* Only the ICU part of pg_locale.h needs the headers of ICU, and nothing here uses it. */
#pragma push_macro("USE_ICU")
#undef USE_ICU
#include "utils/pg_locale.h"
#pragma pop_macro("USE_ICU")

#if PG_VERSION_NUM < 180000
#define pg_noreturn pg_attribute_noreturn()
#endif

/* PostgreSQL 15 declares callbacks with an empty list of parameters. In C23 this means that they have none. */
#if PG_VERSION_NUM < 160000
#define KLUSTER_CALLBACK(result, function) ((result(*)())(void (*)(void))(function))
#define expression_tree_walker(node, walker, context) \
	expression_tree_walker(node, KLUSTER_CALLBACK(bool, walker), context)
#define raw_expression_tree_walker(node, walker, context) \
	raw_expression_tree_walker(node, KLUSTER_CALLBACK(bool, walker), context)
#define planstate_tree_walker(state, walker, context) \
	planstate_tree_walker(state, KLUSTER_CALLBACK(bool, walker), context)
#define query_tree_walker(query, walker, context, flags) \
	query_tree_walker(query, KLUSTER_CALLBACK(bool, walker), context, flags)
#define expression_tree_mutator(node, mutator, context) \
	expression_tree_mutator(node, KLUSTER_CALLBACK(Node *, mutator), context)
#define query_tree_mutator(query, mutator, context, flags) \
	query_tree_mutator(query, KLUSTER_CALLBACK(Node *, mutator), context, flags)
#else
#define KLUSTER_CALLBACK(result, function) (function)
#endif

#if PG_VERSION_NUM < 160000
static inline bool
object_ownercheck(Oid catalog, Oid object, Oid role)
{
	if (catalog == TypeRelationId)
		return pg_type_ownercheck(object, role);
	if (catalog == ProcedureRelationId)
		return pg_proc_ownercheck(object, role);
	KLUSTER_ASSERT(catalog == RelationRelationId || catalog == NamespaceRelationId);
	return catalog == NamespaceRelationId ? pg_namespace_ownercheck(object, role)
										  : pg_class_ownercheck(object, role);
}
#endif

/* An entry of this transaction's snapshot of pg_stat_activity; `index` counts from 1. */
static inline const PgBackendStatus *
kluster_backend_status(int index)
{
#if PG_VERSION_NUM >= 160000
	return &pgstat_get_local_beentry_by_index(index)->backendStatus;
#else
	return &pgstat_fetch_stat_local_beentry(index)->backendStatus;
#endif
}

/* Adds WITH ADMIN, INHERIT or SET. Earlier versions have only ADMIN. */
static inline void
kluster_add_grant_option(GrantRoleStmt *grant, const char *name, bool value)
{
#if PG_VERSION_NUM >= 160000
	grant->opt = lappend(grant->opt, makeDefElem(pstrdup(name), (Node *) makeBoolean(value), -1));
#else
	if (strcmp(name, "admin") == 0)
		grant->admin_opt = value;
#endif
}

static inline void
kluster_grant_role(GrantRoleStmt *grant)
{
#if PG_VERSION_NUM >= 160000
	GrantRole(NULL, grant);
#else
	GrantRole(grant);
#endif
}

/*
 * Return type of the callbacks of a JSON parser: `static KlusterJsonResult f(…) { …; return
 * KLUSTER_JSON_NEXT; }`.
 */
#if PG_VERSION_NUM >= 160000
typedef JsonParseErrorType KlusterJsonResult;
#define KLUSTER_JSON_NEXT JSON_SUCCESS
#else
typedef void KlusterJsonResult;
#define KLUSTER_JSON_NEXT
#endif

static inline JsonLexContext *
kluster_json_lexer(char *json, size_t length, int encoding)
{
#if PG_VERSION_NUM >= 170000
	return makeJsonLexContextCstringLen(NULL, json, length, encoding, true);
#else
	return makeJsonLexContextCstringLen(json, (int) length, encoding, true);
#endif
}

/* An element of HEAP_RELOPT_NAMESPACES. */
#if PG_VERSION_NUM >= 180000
typedef const char *const KlusterOptionNamespace;
#else
typedef char *KlusterOptionNamespace;
#endif

/* Does this collation compare bytes? */
static inline bool
kluster_is_c_collation(Oid collation)
{
#if PG_VERSION_NUM >= 180000
	return pg_newlocale_from_collation(collation)->collate_is_c;
#else
	return lc_collate_is_c(collation);
#endif
}

/* Like strxfrm(), for a locale of ICU. */
static inline Size
kluster_icu_key(char *key, Size room, const char *string, Size length, pg_locale_t locale)
{
#if PG_VERSION_NUM >= 160000
	return pg_strnxfrm(key, room, string, length, locale);
#else
	/* info.icu.ucol, which is not declared here. It follows the name of the locale. */
	void *const *icu = (void *const *) ((char *) locale + offsetof(struct pg_locale_struct, info));

	return kluster_key_of_collator(key, room, string, length, icu[1]);
#endif
}

/* Do lower() and upper() change only the letters of ASCII? */
static inline bool
kluster_is_c_ctype(Oid collation)
{
#if PG_VERSION_NUM >= 180000
	return pg_newlocale_from_collation(collation)->ctype_is_c;
#else
	return lc_ctype_is_c(collation);
#endif
}

/*
 * Before planning: adds a required permission on a table of the query, and moves the tables of `state` to the
 * query.
 */
static inline void
kluster_require_permission(ParseNamespaceItem *table, AclMode mode)
{
#if PG_VERSION_NUM >= 160000
	table->p_perminfo->requiredPerms = mode;
#else
	table->p_rte->requiredPerms = mode;
#endif
}

/* Raises an error unless the user may insert into these columns of the only table of `state`. */
static inline void
kluster_check_insert(ParseState *state, ParseNamespaceItem *table, Bitmapset *columns)
{
	kluster_require_permission(table, ACL_INSERT);
#if PG_VERSION_NUM >= 160000
	table->p_perminfo->insertedCols = columns;
	(void) ExecCheckPermissions(state->p_rtable, state->p_rteperminfos, true);
#else
	table->p_rte->insertedCols = columns;
	(void) ExecCheckRTPerms(state->p_rtable, true);
#endif
}

/* What a query needs on one table; the first parameters of ExecutorCheckPerms_hook, and the arguments that pass them on. */
#if PG_VERSION_NUM >= 160000
typedef RTEPermissionInfo KlusterPermission;
#define KLUSTER_PERMISSION_PARAMETERS List *tables, List *permissions
#define KLUSTER_PERMISSION_ARGUMENTS tables, permissions
#else
typedef RangeTblEntry KlusterPermission;
#define KLUSTER_PERMISSION_PARAMETERS List *permissions
#define KLUSTER_PERMISSION_ARGUMENTS permissions
#endif

static inline bool
kluster_has_permission(KlusterPermission *permission, bool raises)
{
#if PG_VERSION_NUM >= 160000
	RangeTblEntry table = {.type = T_RangeTblEntry,
						   .rtekind = RTE_RELATION,
						   .relid = permission->relid,
						   .perminfoindex = 1};

	return ExecCheckPermissions(list_make1(&table), list_make1(permission), raises);
#else
	return ExecCheckRTPerms(list_make1(permission), raises);
#endif
}

/* The columns of a table that the text of the query names. For a partition only the system columns are reliable. */
static inline Bitmapset *
kluster_named_columns(PlannerInfo *root, Index table)
{
#if PG_VERSION_NUM >= 160000
	while (root->simple_rte_array[table]->perminfoindex == 0)
	{
		if (root->append_rel_array == NULL || root->append_rel_array[table] == NULL)
			return NULL;
		table = root->append_rel_array[table]->parent_relid;
	}
	return getRTEPermissionInfo(root->parse->rteperminfos, root->simple_rte_array[table])->selectedCols;
#else
	return root->simple_rte_array[table]->selectedCols;
#endif
}

/* The length of the array of defaults in the state of a COPY. `missing`: the columns that the input does not have. */
static inline int
kluster_copy_default_count(Relation relation, int missing)
{
#if PG_VERSION_NUM >= 160000
	return RelationGetDescr(relation)->natts;
#else
	return missing;
#endif
}

static inline void
kluster_take_tables(Query *query, ParseState *state)
{
	query->rtable = state->p_rtable;
#if PG_VERSION_NUM >= 160000
	query->rteperminfos = state->p_rteperminfos;
#endif
}

static inline Bitmapset **
kluster_updated_columns_of(Query *query, RangeTblEntry *entry)
{
#if PG_VERSION_NUM >= 160000
	return &getRTEPermissionInfo(query->rteperminfos, entry)->updatedCols;
#else
	return &entry->updatedCols;
#endif
}

/* Are privileges checked for this table of a plan? `role`: whose; InvalidOid for those of the current user. */
static inline bool
kluster_is_checked_as(const PlannedStmt *planned, RangeTblEntry *entry, Oid *role)
{
#if PG_VERSION_NUM >= 160000
	const RTEPermissionInfo *permission =
		entry->perminfoindex == 0 ? NULL : getRTEPermissionInfo(planned->permInfos, entry);
#else
	const RangeTblEntry *permission = entry;
#endif

	if (permission == NULL)
		return false;
	*role = permission->checkAsUser;
	return permission->requiredPerms != 0;
}

/* Lets an entry of the query name another table, on which no privilege is needed. */
static inline void
kluster_name_unchecked(Query *query, RangeTblEntry *entry, Oid relid)
{
#if PG_VERSION_NUM >= 160000
	RTEPermissionInfo *permission = copyObject(getRTEPermissionInfo(query->rteperminfos, entry));

	permission->relid = relid;
	permission->inh = false;
	permission->requiredPerms = 0;
	query->rteperminfos = lappend(query->rteperminfos, permission);
	entry->perminfoindex = list_length(query->rteperminfos);
#else
	entry->requiredPerms = 0;
#endif
	entry->relid = relid;
}

/* No privileges are needed for the tables that the query itself names. */
static inline void
kluster_waive_permissions(Query *query)
{
	ListCell *cell;

#if PG_VERSION_NUM >= 160000
	foreach(cell, query->rteperminfos)
		lfirst_node(RTEPermissionInfo, cell)->checkAsUser = BOOTSTRAP_SUPERUSERID;
#else
	foreach(cell, query->rtable)
		lfirst_node(RangeTblEntry, cell)->checkAsUser = BOOTSTRAP_SUPERUSERID;
#endif
}

/* Lets a table of the query be read like a view. Its privileges are still checked. */
static inline void
kluster_replace_by_subquery(Query *query, RangeTblEntry *entry, Query *subquery)
{
	entry->inh = false;
	query->rtable = lappend(query->rtable, copyObject(entry));
	entry->rtekind = RTE_SUBQUERY;
	entry->subquery = subquery;
	entry->relid = InvalidOid;
	entry->relkind = 0;
	entry->rellockmode = NoLock;
#if PG_VERSION_NUM >= 160000
	entry->perminfoindex = 0;
#else
	entry->requiredPerms = 0;
#endif
}

/* Does the holder of a lock pass those who wait for it, also with a request that must not wait? */
#define KLUSTER_TRY_SKIPS_QUEUE (PG_VERSION_NUM >= 170000)

/* Does a read-only transaction refuse to open a large object for writing? */
#define KLUSTER_OPENING_OBJECT_WRITES (PG_VERSION_NUM >= 160000)

static inline void
kluster_run_to_end(QueryDesc *query)
{
#if PG_VERSION_NUM >= 180000
	ExecutorRun(query, ForwardScanDirection, 0);
#else
	ExecutorRun(query, ForwardScanDirection, 0, true);
#endif
}

/* The last parameter of ExecutorRun_hook, and the argument that passes it on. */
#if PG_VERSION_NUM >= 180000
#define KLUSTER_ONCE_PARAMETER
#define KLUSTER_ONCE_ARGUMENT
#else
#define KLUSTER_ONCE_PARAMETER , bool once
#define KLUSTER_ONCE_ARGUMENT , once
#endif

/* Cost arguments of path constructors. The real costs are set later. */
#if PG_VERSION_NUM >= 180000
#define KLUSTER_NO_COST 0, 0, 0
#else
#define KLUSTER_NO_COST 0, 0
#endif
#if PG_VERSION_NUM >= 170000
#define KLUSTER_NO_OUTER_PATH NULL, NIL
#else
#define KLUSTER_NO_OUTER_PATH NULL
#endif

static inline ForeignPath *
kluster_scan_path(PlannerInfo *root, RelOptInfo *rel, List *pathkeys, Relids outer)
{
	return create_foreignscan_path(root, rel, NULL, rel->rows, KLUSTER_NO_COST, pathkeys, outer,
								   KLUSTER_NO_OUTER_PATH, NIL);
}

static inline ForeignPath *
kluster_join_path(PlannerInfo *root, RelOptInfo *join, List *pathkeys)
{
	return create_foreign_join_path(root, join, NULL, join->rows, KLUSTER_NO_COST, pathkeys, NULL,
									KLUSTER_NO_OUTER_PATH, NIL);
}

static inline ForeignPath *
kluster_upper_path(PlannerInfo *root, RelOptInfo *output, PathTarget *target, double rows, List *pathkeys,
				   List *private)
{
	return create_foreign_upper_path(root, output, target, rows, KLUSTER_NO_COST, pathkeys,
									 KLUSTER_NO_OUTER_PATH, private);
}

static inline bool
kluster_is_descending(const PathKey *pathkey)
{
#if PG_VERSION_NUM >= 180000
	return pathkey->pk_cmptype == COMPARE_GT;
#else
	return pathkey->pk_strategy == BTGreaterStrategyNumber;
#endif
}

/* The members of an equivalence class, including those for the children `relids` of partitioned tables. */
static inline List *
kluster_class_members(EquivalenceClass *class, Relids relids)
{
#if PG_VERSION_NUM >= 180000
	EquivalenceMemberIterator iterator;
	EquivalenceMember *member;
	List *members = NIL;

	setup_eclass_member_iterator(&iterator, class, relids);
	while ((member = eclass_member_iterator_next(&iterator)) != NULL)
		members = lappend(members, member);
	return members;
#else
	return class->ec_members;
#endif
}

/* The children of an Append that the current values of the parameters need. */
static inline Bitmapset *
kluster_matching_subplans(PartitionPruneState *state)
{
#if PG_VERSION_NUM >= 180000
	return ExecFindMatchingSubPlans(state, false, NULL);
#else
	return ExecFindMatchingSubPlans(state, false);
#endif
}

/* The expression with the columns of a partition, or of a join of partitions, instead of those of the partitioned tables. */
static inline Node *
kluster_for_child(PlannerInfo *root, Node *expression, RelOptInfo *child)
{
#if PG_VERSION_NUM >= 160000
	return adjust_appendrel_attrs_multilevel(root, expression, child, child->top_parent);
#else
	return adjust_appendrel_attrs_multilevel(root, expression, child->relids, child->top_parent_relids);
#endif
}

/* Arguments of CreateConstraintEntry for an enforced constraint without PERIOD. */
#if PG_VERSION_NUM >= 180000
#define KLUSTER_ENFORCED(is_validated) true, (is_validated)
#define KLUSTER_WITHOUT_PERIOD(is_inherited_no_further) (is_inherited_no_further), false
#else
#define KLUSTER_ENFORCED(is_validated) (is_validated)
#define KLUSTER_WITHOUT_PERIOD(is_inherited_no_further) (is_inherited_no_further)
#endif

/*
 * The NOT NULL constraints of an analysed CREATE TABLE that are constraints of their own, not only flags of
 * columns.
 */
static inline List *
kluster_not_null_constraints(const CreateStmt *statement)
{
#if PG_VERSION_NUM >= 180000
	return statement->nnconstraints;
#else
	return NIL;
#endif
}

/* Of a column that is NOT NULL; NULL where this is only a flag. */
static inline const char *
kluster_not_null_name(Oid relid, AttrNumber column)
{
#if PG_VERSION_NUM >= 180000
	HeapTuple row = findNotNullConstraintAttnum(relid, column);

	if (row != NULL)
		return NameStr(((Form_pg_constraint) GETSTRUCT(row))->conname);
#endif
	return NULL;
}

/* Does LIKE … INCLUDING INDEXES add indexes to foreign tables? */
#define KLUSTER_LIKE_GIVES_INDEXES (PG_VERSION_NUM < 180000)

/* Is the name of an inherited foreign key made from that of its parent, instead of from its columns? */
#define KLUSTER_NUMBERS_INHERITED_KEYS (PG_VERSION_NUM >= 180000)

/* Must the children be NOT NULL before ONLY their parent gets a primary key? */
#define KLUSTER_KEY_NEEDS_NOT_NULL_CHILDREN (PG_VERSION_NUM >= 180000)

/* Does a deferred trigger run as the role that has changed the row, instead of the role that commits? */
#define KLUSTER_TRIGGER_KEEPS_ROLE (PG_VERSION_NUM >= 180000)

/* Is there a separate error for a referenced row if the foreign key has RESTRICT? */
#define KLUSTER_NAMES_RESTRICT (PG_VERSION_NUM >= 180000)

pg_noreturn static inline void
kluster_refuse_partition(const char *table)
{
#if PG_VERSION_NUM >= 180000
	ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE),
					errmsg("ALTER action ATTACH PARTITION cannot be performed on relation \"%s\"", table)));
#else
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_OBJECT_DEFINITION), errmsg("table \"%s\" is not partitioned", table)));
#endif
}

/*
 * The name of a feature of newer versions that a column or constraint uses and shards do not support; NULL if
 * there is none.
 */
static inline const char *
kluster_unsupported_demand(const Constraint *constraint)
{
#if PG_VERSION_NUM >= 180000
	if (constraint->contype == CONSTR_GENERATED && constraint->generated_kind != ATTRIBUTE_GENERATED_STORED)
		return "virtual generated columns are not supported, write STORED";
	if (constraint->without_overlaps)
		return "WITHOUT OVERLAPS is not supported";
	if (constraint->fk_with_period)
		return "foreign keys with PERIOD are not supported";
	if (constraint->contype == CONSTR_FOREIGN && !constraint->is_enforced)
		return "foreign keys that are NOT ENFORCED are not supported";
	if (constraint->contype == CONSTR_ATTR_NOT_ENFORCED)
		return "NOT ENFORCED is not supported in a column, write CHECK (...) NOT ENFORCED as a constraint of the table";
#endif
	return NULL;
}

/* The process with the schema pg_temp_<number>; NULL if there is none. */
static inline PGPROC *
kluster_owner_of_temporary_schema(int number)
{
#if PG_VERSION_NUM >= 170000
	return ProcNumberGetProc(number);
#else
	return BackendIdGetProc(number);
#endif
}

/* Does this process hold a lock of exactly this mode? */
static inline bool
kluster_holds_tag(const LOCKTAG *tag, LOCKMODE mode)
{
#if PG_VERSION_NUM >= 170000
	return LockHeldByMe(tag, mode, false);
#else
	return LockHeldByMe(tag, mode);
#endif
}

/* What this session knows about a lock that it holds. */
static inline const LOCALLOCK *
kluster_local_lock(const LOCKTAG *tag, LOCKMODE mode)
{
	LOCALLOCK *lock;

#if PG_VERSION_NUM >= 180000
	(void) LockAcquireExtended(tag, mode, false, true, true, &lock, false);
#else
	(void) LockAcquireExtended(tag, mode, false, true, true, &lock);
#endif
	(void) LockRelease(tag, mode, false);
	return lock;
}

/* The name and the new timing in an ALTER CONSTRAINT; NULL if it changes something else. */
static inline const Constraint *
kluster_altered_timing(const AlterTableCmd *command)
{
#if PG_VERSION_NUM >= 180000
	const ATAlterConstraint *change = castNode(ATAlterConstraint, command->def);
	Constraint *timing = makeNode(Constraint);

	timing->conname = change->conname;
	timing->deferrable = change->deferrable;
	timing->initdeferred = change->initdeferred;
	return change->alterEnforceability || change->alterInheritability ? NULL : timing;
#else
	return castNode(Constraint, command->def);
#endif
}

/* Describes an index, e.g. a btree; `keys`: its columns without those of INCLUDE. */
static inline IndexInfo *
kluster_index_info(int columns, int keys, Oid method, bool unique, bool nulls_not_distinct)
{
#if PG_VERSION_NUM >= 180000
	return makeIndexInfo(columns, keys, method, NIL, NIL, unique, nulls_not_distinct, true, false, false,
						 false);
#elif PG_VERSION_NUM >= 160000
	return makeIndexInfo(columns, keys, method, NIL, NIL, unique, nulls_not_distinct, true, false, false);
#else
	return makeIndexInfo(columns, keys, method, NIL, NIL, unique, nulls_not_distinct, true, false);
#endif
}

#if PG_VERSION_NUM >= 170000
#define KLUSTER_INDEX_OPTIONS(options) NULL, (options), NULL
#else
#define KLUSTER_INDEX_OPTIONS(options) (options)
#endif

static inline AttrMap *
kluster_map_columns(TupleDesc to, TupleDesc from)
{
#if PG_VERSION_NUM >= 160000
	return build_attrmap_by_name(to, from, false);
#else
	return build_attrmap_by_name(to, from);
#endif
}

static inline TupleConversionMap *
kluster_map_to_partition(ResultRelInfo *partition, EState *estate)
{
#if PG_VERSION_NUM >= 160000
	return ExecGetRootToChildMap(partition, estate);
#else
	return partition->ri_RootToPartitionMap;
#endif
}

/* A set of events that outlives transactions. */
static inline WaitEventSet *
kluster_lasting_wait_set(int events)
{
#if PG_VERSION_NUM >= 170000
	return CreateWaitEventSet(NULL, events);
#else
	return CreateWaitEventSet(TopMemoryContext, events);
#endif
}

/* The index of the primary key. A deferrable one does not count, because it is no primary key in MySQL. */
static inline Oid
kluster_primary_key_index(Relation relation)
{
#if PG_VERSION_NUM >= 180000
	return RelationGetPrimaryKeyIndex(relation, false);
#else
	return RelationGetPrimaryKeyIndex(relation);
#endif
}

static inline Oid
kluster_identity_sequence(Relation relation, AttrNumber column)
{
#if PG_VERSION_NUM >= 170000
	return getIdentitySequence(relation, column, false);
#else
	return getIdentitySequence(RelationGetRelid(relation), column, false);
#endif
}

/* Does RETURNING refer to the old version of the row? */
static inline bool
kluster_returns_old_row(const ResultRelInfo *target)
{
#if PG_VERSION_NUM >= 180000
	return target->ri_projectReturning != NULL &&
		   (target->ri_projectReturning->pi_state.flags & EEO_FLAG_HAS_OLD) != 0;
#else
	return false;
#endif
}

/* Runs the BEFORE UPDATE triggers of a foreign table for a row; false if they cancel the change. */
static inline bool
kluster_fire_before_update(EState *estate, ResultRelInfo *target, HeapTuple before, TupleTableSlot *after)
{
	TM_FailureData failure;

#if PG_VERSION_NUM >= 180000
	return ExecBRUpdateTriggers(estate, NULL, target, NULL, before, after, NULL, &failure, false);
#elif PG_VERSION_NUM >= 160000
	return ExecBRUpdateTriggers(estate, NULL, target, NULL, before, after, NULL, &failure);
#else
	return ExecBRUpdateTriggers(estate, NULL, target, NULL, before, after, &failure);
#endif
}

/* Runs the BEFORE DELETE triggers of a foreign table for a row; false if they cancel the change. */
static inline bool
kluster_fire_before_delete(EState *estate, ResultRelInfo *target, HeapTuple row)
{
#if PG_VERSION_NUM >= 180000
	return ExecBRDeleteTriggers(estate, NULL, target, NULL, row, NULL, NULL, NULL, false);
#elif PG_VERSION_NUM >= 160000
	return ExecBRDeleteTriggers(estate, NULL, target, NULL, row, NULL, NULL, NULL);
#else
	return ExecBRDeleteTriggers(estate, NULL, target, NULL, row, NULL);
#endif
}

/* Stores the size of a table in pg_class, as ANALYZE does. */
static inline void
kluster_set_table_size(Relation table, BlockNumber pages, double rows)
{
#if PG_VERSION_NUM >= 180000
	vac_update_relstats(table, pages, rows, 0, 0, true, InvalidTransactionId, 0, NULL, NULL, true);
#else
	vac_update_relstats(table, pages, rows, 0, true, InvalidTransactionId, 0, NULL, NULL, true);
#endif
}

static inline struct config_generic *
kluster_any_parameter(const char *name)
{
#if PG_VERSION_NUM >= 160000
	return find_option(name, false, false, ERROR);
#else
	for (int i = 0; i < GetNumConfigOptions(); i++)
		if (strcmp(get_guc_variables()[i]->name, name) == 0)
			return get_guc_variables()[i];
	elog(ERROR, "PostgreSQL has no parameter %s", name);
#endif
}

static inline struct config_generic **
kluster_all_parameters(int *count)
{
#if PG_VERSION_NUM >= 160000
	return get_guc_variables(count);
#else
	*count = GetNumConfigOptions();
	return get_guc_variables();
#endif
}

/* Before version 16, the array is PostgreSQL's own. */
static inline void
kluster_free_parameters(struct config_generic **parameters)
{
#if PG_VERSION_NUM >= 160000
	pfree(parameters);
#endif
}

/* One of PostgreSQL's own parameters with a text value. */
static inline struct config_string *
kluster_string_parameter(const char *name)
{
	return (struct config_string *) kluster_any_parameter(name);
}

/* The same for a parameter that is on or off. */
static inline struct config_bool *
kluster_parameter_with_flag(const char *name)
{
	return (struct config_bool *) kluster_any_parameter(name);
}

/* PostgreSQL 15 to 17 have the same stemmers for text search. */
#define KLUSTER_HAS_FIRST_STEMMERS (PG_VERSION_NUM < 180000)

/* Members of PgStat_StatTabEntry. */
#if PG_VERSION_NUM >= 160000
#define KLUSTER_LIVE_ROWS live_tuples
#define KLUSTER_UNANALYZED_ROWS mod_since_analyze
#define KLUSTER_ANALYZE_TIME last_analyze_time
#define KLUSTER_AUTOANALYZE_TIME last_autoanalyze_time
#define KLUSTER_AUTOANALYZE_COUNT autoanalyze_count
#else
#define KLUSTER_LIVE_ROWS n_live_tuples
#define KLUSTER_UNANALYZED_ROWS changes_since_analyze
#define KLUSTER_ANALYZE_TIME analyze_timestamp
#define KLUSTER_AUTOANALYZE_TIME autovac_analyze_timestamp
#define KLUSTER_AUTOANALYZE_COUNT autovac_analyze_count
#endif

/* Semi and anti joins that return rows of their inner side. */
#if PG_VERSION_NUM >= 180000
#define KLUSTER_IS_REVERSED_JOIN(type) ((type) == JOIN_RIGHT_ANTI || (type) == JOIN_RIGHT_SEMI)
#elif PG_VERSION_NUM >= 160000
#define KLUSTER_IS_REVERSED_JOIN(type) ((type) == JOIN_RIGHT_ANTI)
#else
#define KLUSTER_IS_REVERSED_JOIN(type) false
#endif

/* Has this transaction replaced the file of the relation? */
#if PG_VERSION_NUM >= 160000
#define kluster_has_new_file(relation) ((relation)->rd_firstRelfilelocatorSubid != InvalidSubTransactionId)
#else
#define kluster_has_new_file(relation) ((relation)->rd_firstRelfilenodeSubid != InvalidSubTransactionId)
#endif

/* The MergeActionStates of a target for WHEN MATCHED; and whether a MergeAction is for WHEN NOT MATCHED BY SOURCE. */
#if PG_VERSION_NUM >= 170000
#define KLUSTER_MATCHED_ACTIONS(target) ((target)->ri_MergeActions[MERGE_WHEN_MATCHED])
#define KLUSTER_IS_BY_SOURCE(action) ((action)->matchKind == MERGE_WHEN_NOT_MATCHED_BY_SOURCE)
#else
#define KLUSTER_MATCHED_ACTIONS(target) ((target)->ri_matchedMergeAction)
#define KLUSTER_IS_BY_SOURCE(action) ((void) (action), false)
#endif

#if PG_VERSION_NUM >= 170000
#define KLUSTER_SETS_EXPRESSION(command) ((command)->subtype == AT_SetExpression)
#define KLUSTER_MAINTAIN ACL_MAINTAIN
#else
#define KLUSTER_SETS_EXPRESSION(command) ((void) (command), false)
#define KLUSTER_MAINTAIN ACL_NO_RIGHTS
#endif

/* The privileges of which LOCK TABLE needs one. */
static inline AclMode
kluster_lock_privileges(LOCKMODE mode)
{
	AclMode for_all = ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE | KLUSTER_MAINTAIN;

#if PG_VERSION_NUM >= 160000
	return for_all | (mode <= RowExclusiveLock ? ACL_INSERT : 0) | (mode == AccessShareLock ? ACL_SELECT : 0);
#else
	return mode == AccessShareLock ? ACL_SELECT : for_all | (mode == RowExclusiveLock ? ACL_INSERT : 0);
#endif
}

/* Is this Var of RETURNING written as old.…? */
#if PG_VERSION_NUM >= 180000
#define KLUSTER_IS_OLD(column) ((column)->varreturningtype == VAR_RETURNING_OLD)
#else
#define KLUSTER_IS_OLD(column) false
#endif

/* The expression for which a column of this entry stands, if the entry is that of GROUP BY; otherwise NULL. */
static inline Node *
kluster_grouped_expression(const RangeTblEntry *entry, AttrNumber column)
{
#if PG_VERSION_NUM >= 180000
	if (entry->rtekind == RTE_GROUP)
		return list_nth(entry->groupexprs, column - 1);
#endif
	return NULL;
}

/*
 * WCO_VIEW_CONFLICT_CHECK, which came with 15.20 and the releases beside it. By its number, because the server can be newer than
 * the headers. An older server has no option of this kind.
 */
#define KLUSTER_VIEW_CONFLICT_CHECK ((WCOKind) (WCO_RLS_MERGE_DELETE_CHECK + 1))

#if PG_VERSION_NUM >= 160000
#define KLUSTER_RANGE_OF(type, lower, upper) range_serialize(type, lower, upper, false, NULL)
#else
#define KLUSTER_RANGE_OF(type, lower, upper) range_serialize(type, lower, upper, false)
#endif

/* PostgreSQL checks USAGE on the types of stored expressions since 15.19 and the releases beside it. Older servers lack the symbol. */
extern void CheckUsageOnTypesInSingleRelExpr(Node *expression, Oid relid, Oid role) __attribute__((weak));

static inline void
kluster_require_usage_of_types(Node *expression, Oid relid)
{
	if (CheckUsageOnTypesInSingleRelExpr != NULL)
		CheckUsageOnTypesInSingleRelExpr(expression, relid, GetUserId());
}

/* PostgreSQL 15 has one list of generated columns for new and for updated rows, which the first row would decide. */
#if PG_VERSION_NUM >= 160000
#define KLUSTER_PREPARE_ALL_GENERATED(target, estate) ((void) 0)
#else
#define KLUSTER_PREPARE_ALL_GENERATED(target, estate) ExecInitStoredGenerated(target, estate, CMD_MERGE)
#endif

/* False also if the function does not exist. */
static inline bool
kluster_may_execute(Oid function, Oid role)
{
	if (!SearchSysCacheExists1(PROCOID, ObjectIdGetDatum(function)))
		return false;
#if PG_VERSION_NUM >= 160000
	return object_aclcheck(ProcedureRelationId, function, role, ACL_EXECUTE) == ACLCHECK_OK;
#else
	return pg_proc_aclcheck(function, role, ACL_EXECUTE) == ACLCHECK_OK;
#endif
}

/* Does it print or read values of any type, without naming a function for that? */
static inline bool
kluster_converts_without_call(const Node *node)
{
#if PG_VERSION_NUM >= 170000
	return IsA(node, XmlExpr) || IsA(node, JsonConstructorExpr) || IsA(node, JsonExpr);
#elif PG_VERSION_NUM >= 160000
	return IsA(node, XmlExpr) || IsA(node, JsonConstructorExpr);
#else
	return IsA(node, XmlExpr);
#endif
}

#endif
