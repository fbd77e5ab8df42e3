/*
 * ddl_decision.c: what a statement has decided from the rows on the shards, as a part of its entry in the log.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_foreign_table.h"
#include "nodes/makefuncs.h"
#include "nodes/value.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"
#include "utils/varlena.h"

#include "base/relation_facts.h"
#include "definitions/log/ddl_applied.h"
#include "definitions/log/ddl_decision.h"
#include "definitions/log/ddl_store.h"
#include "table/compute_key.h"
#include "table/foreign_key_entry.h"
#include "table/keys/overflow.h"
#include "table/layer.h"
#include "table/layout/column_layout.h"
#include "table/options.h"
#include "table/table_shape.h"

/* Each is followed by the qualified name of a table or a column. */
#define REWRITTEN "rewritten "
#define WITH_LAYER "layer for "
#define WITHOUT_LAYER "no layer for "

/* The name of a column is followed by a dot and the length. */
#define OVERFLOW_OF "overflow of "

/* Followed by kluster_layout_text(), a colon and the names of its tables, all separated by dots. */
#define LAYOUT_OF "layout "

/* Followed by the names of a table and of its foreign key. */
#define COMPUTE_KEY "compute key "

static MemoryContext context = NULL;

/* Of String. */
static List *decisions = NIL;

/* ObjectAddresses of columns and foreign keys. Their decisions get names at the end of the statement, which may still rename them. */
static List *unnamed = NIL;

/* The same for the OIDs of tables with other layouts. */
static List *laid_out = NIL;

void
kluster_forget_decisions(void)
{
	if (context == NULL)
		context = AllocSetContextCreate(TopMemoryContext, "kluster decisions", ALLOCSET_SMALL_SIZES);
	MemoryContextReset(context);
	decisions = NIL;
	laid_out = NIL;
	unnamed = NIL;
}

bool
kluster_may_decide(void)
{
	return !kluster_replaying() && !kluster_store_has_earlier_nodes();
}

bool
kluster_may_add_columns(void)
{
	return !kluster_replaying() && !kluster_store_has_nodes_before(4);
}

void
kluster_decide(const char *decision)
{
	MemoryContext caller = MemoryContextSwitchTo(context);

	decisions = lappend(decisions, makeString(pstrdup(decision)));
	MemoryContextSwitchTo(caller);
}

bool
kluster_follows_new_rule(const char *decision, bool is_wanted)
{
	if (kluster_loads_snapshot())
		return is_wanted;
	if (is_wanted && !kluster_replaying() && !kluster_is_decided(decision) &&
		!kluster_store_has_nodes_before(9))
		kluster_decide(decision);
	return kluster_is_decided(decision);
}

/* What follows the beginning in the text; NULL if it begins otherwise. */
static const char *
behind(const char *text, const char *beginning, bool ignores_quotes)
{
	for (;; text++, beginning++)
	{
		while (ignores_quotes && *text == '"')
			text++;
		while (ignores_quotes && *beginning == '"')
			beginning++;
		if (*beginning == '\0' || *text != *beginning)
			return *beginning == '\0' ? text : NULL;
	}
}

/* Another version of PostgreSQL has other keywords, and so may have quoted the names of an entry differently. */
static const char *
find_decision(const char *beginning, bool is_whole)
{
	ListCell *cell;

	for (int ignores_quotes = 0; ignores_quotes <= (int) kluster_replaying(); ignores_quotes++)
		foreach(cell, decisions)
		{
			const char *rest = behind(strVal(lfirst(cell)), beginning, ignores_quotes);

			if (rest != NULL && (!is_whole || *rest == '\0'))
				return rest;
		}
	return NULL;
}

bool
kluster_is_decided(const char *decision)
{
	return find_decision(decision, true) != NULL;
}

const char *
kluster_decision_after(const char *beginning)
{
	return find_decision(beginning, false);
}

static void
decide_later(Oid catalog, Oid object, AttrNumber number)
{
	MemoryContext caller = MemoryContextSwitchTo(context);
	ObjectAddress *address = palloc(sizeof(ObjectAddress));

	ObjectAddressSubSet(*address, catalog, object, number);
	unnamed = lappend(unnamed, address);
	MemoryContextSwitchTo(caller);
}

/* From the present state, which a rollback may have changed. NULL if there is nothing to say any more. */
static char *
decision_about(const ObjectAddress *address)
{
	Oid object = address->objectId;
	AttrNumber number = (AttrNumber) address->objectSubId;
	HeapTuple column;

	if (address->classId == ConstraintRelationId)
		return !kluster_is_compute_key(object)
				   ? NULL
				   : psprintf(COMPUTE_KEY "%s.%s",
							  kluster_quoted_name(kluster_read_foreign_key_entry(object)->relid),
							  quote_identifier(get_constraint_name(object)));
	column = SearchSysCacheAttNum(object, number);
	if (column == NULL)
		return NULL;
	ReleaseSysCache(column);
	return psprintf(OVERFLOW_OF "%s.%s.%d", kluster_quoted_name(object),
					quote_identifier(get_attname(object, number, false)),
					kluster_longest_value(object, number));
}

static void
name_decisions(void)
{
	ListCell *cell;

	foreach(cell, unnamed)
	{
		const char *decision = decision_about(lfirst(cell));

		if (decision != NULL && !kluster_is_decided(decision))
			kluster_decide(decision);
	}
	unnamed = NIL;
}

/* Partitions follow each other, and share one decision. */
static void
name_layouts(void)
{
	StringInfo decision = makeStringInfo();
	ListCell *cell;

	foreach(cell, laid_out)
	{
		const char *beginning;

		if (!kluster_is_sharded(lfirst_oid(cell)))
			continue;
		beginning = psprintf(LAYOUT_OF "%s:", kluster_layout_text(lfirst_oid(cell)));
		if (decision->len > 0 && strncmp(decision->data, beginning, strlen(beginning)) != 0)
		{
			kluster_decide(decision->data);
			resetStringInfo(decision);
		}
		appendStringInfo(decision, "%s%s", decision->len == 0 ? beginning : ".",
						 kluster_quoted_name(lfirst_oid(cell)));
	}
	if (decision->len > 0)
		kluster_decide(decision->data);
	laid_out = NIL;
}

/* In hexadecimal, because decisions contain names. */
const char *
kluster_with_decisions(const char *settings)
{
	name_decisions();
	name_layouts();
	for (int i = list_length(decisions) - 1; i >= 0; i--)
	{
		const char *decision = strVal(list_nth(decisions, i));
		char *digits = palloc0(2 * strlen(decision) + 1);

		hex_encode(decision, strlen(decision), digits);
		settings = psprintf(KLUSTER_DECIDED "=%s;%s", digits, settings);
	}
	return settings;
}

void
kluster_read_decision(const char *value)
{
	char *decision = palloc0(strlen(value) / 2 + 1);

	hex_decode(value, strlen(value), decision);
	kluster_decide(decision);
}

void
kluster_decide_layer(Oid relid, AttrNumber number, bool has_layer)
{
	kluster_set_layer(relid, number, has_layer);
	kluster_decide(psprintf("%s%s.%s", has_layer ? WITH_LAYER : WITHOUT_LAYER, kluster_quoted_name(relid),
							quote_identifier(get_attname(relid, number, false))));
}

static void
set_overflow(Oid relid, AttrNumber number, int longest)
{
	kluster_set_column_option(relid, number, KLUSTER_OVERFLOW, longest == 0 ? NULL : psprintf("%d", longest));
}

void
kluster_decide_overflow(Oid relid, AttrNumber number, int longest)
{
	set_overflow(relid, number, longest);
	decide_later(RelationRelationId, relid, number);
}

void
kluster_decide_layouts(Oid relid)
{
	MemoryContext caller = MemoryContextSwitchTo(context);

	laid_out = list_append_unique_oid(laid_out, relid);
	MemoryContextSwitchTo(caller);
}

void
kluster_decide_compute_key(Oid constraint)
{
	decide_later(ConstraintRelationId, constraint, 0);
}

/* A snapshot from before would show a copy that lacks rows. A new version of this row makes its transaction fail (isolation.h). */
static void
outdate_snapshots(Oid relid)
{
	Relation catalog = table_open(ForeignTableRelationId, RowExclusiveLock);
	HeapTuple entry = SearchSysCacheCopy1(FOREIGNTABLEREL, ObjectIdGetDatum(relid));

	if (!HeapTupleIsValid(entry))
		elog(ERROR, "cache lookup failed for foreign table %u", relid);
	CatalogTupleUpdate(catalog, &entry->t_self, entry);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

void
kluster_decide_rewritten(Oid relid)
{
	outdate_snapshots(relid);
	if (kluster_may_decide())
		kluster_decide(psprintf(REWRITTEN "%s", kluster_quoted_name(relid)));
}

/* Those of a schema, a table and perhaps more; NIL if the decision has another beginning. */
static List *
decided_names(const char *decision, const char *beginning)
{
	List *names;

	if (strncmp(decision, beginning, strlen(beginning)) != 0)
		return NIL;
	if (!SplitIdentifierString(pstrdup(decision + strlen(beginning)), '.', &names) || list_length(names) < 2)
		elog(ERROR, "an entry of the DDL log has the decision \"%s\"", decision);
	return names;
}

/* The table that a decision with this beginning names, or InvalidOid. */
static Oid
decided_table(const char *decision, const char *beginning, List **names)
{
	*names = decided_names(decision, beginning);
	if (*names == NIL)
		return InvalidOid;
	return RangeVarGetRelid(makeRangeVar(linitial(*names), lsecond(*names), -1), AccessExclusiveLock, false);
}

List *
kluster_decided_compute_keys(void)
{
	List *keys = NIL;
	ListCell *cell;

	foreach(cell, decisions)
	{
		List *names = decided_names(strVal(lfirst(cell)), COMPUTE_KEY);
		Oid relid = names == NIL
						? InvalidOid
						: RangeVarGetRelid(makeRangeVar(linitial(names), lsecond(names), -1), NoLock, true);
		Oid key = OidIsValid(relid) ? get_relation_constraint_oid(relid, llast(names), true) : InvalidOid;

		if (OidIsValid(key))
			keys = lappend_oid(keys, key);
	}
	return keys;
}

/* `text`: what follows LAYOUT_OF. */
static void
apply_layouts(const char *text)
{
	const char *layouts = pnstrdup(text, strcspn(text, ":"));
	const List *names = decided_names(text + strlen(layouts), ":");

	for (int i = 0; i + 1 < list_length(names); i += 2)
		kluster_set_layouts(RangeVarGetRelid(makeRangeVar(list_nth(names, i), list_nth(names, i + 1), -1),
											 AccessExclusiveLock, false),
							layouts);
}

void
kluster_apply_decisions(void)
{
	ListCell *cell;

	foreach(cell, decisions)
	{
		const char *decision = strVal(lfirst(cell));
		List *names;
		Oid relid;

		if (OidIsValid(relid = decided_table(decision, REWRITTEN, &names)))
			outdate_snapshots(relid);
		else if (OidIsValid(relid = decided_table(decision, WITH_LAYER, &names)))
			kluster_set_layer(relid, get_attnum(relid, llast(names)), true);
		else if (OidIsValid(relid = decided_table(decision, WITHOUT_LAYER, &names)))
			kluster_set_layer(relid, get_attnum(relid, llast(names)), false);
		else if (OidIsValid(relid = decided_table(decision, OVERFLOW_OF, &names)))
			set_overflow(relid, get_attnum(relid, lthird(names)), atoi(llast(names)));
		else if (behind(decision, LAYOUT_OF, false) != NULL)
			apply_layouts(behind(decision, LAYOUT_OF, false));
	}
}
