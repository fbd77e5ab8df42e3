/*
 * view_format.c: writes and reads the rows of a materialized view (see view_format.h).
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "access/tableam.h"
#include "catalog/catalog.h"
#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "common/hashfn.h"
#include "common/string.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/fmgrprotos.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"
#include "utils/typcache.h"
#include "utils/varlena.h"

#include "definitions/log/ddl_store.h"
#include "definitions/views/view_format.h"
#include "types/value.h"

PG_FUNCTION_INFO_V1(kluster_view_digest);

#define PART_BYTES (256 * 1024)

#define ROW 'R'
#define END 'E'
#define NO_VALUE 'N'
#define VALUE 'V'

/* Returns the level for AtEOXact_GUC(). */
static int
fix_settings(void)
{
	static const char *const settings[][2] = {
		{"DateStyle", "ISO, MDY"}, {"IntervalStyle", "postgres"}, {"extra_float_digits", "3"},
		{"bytea_output", "hex"},   {"lc_monetary", "C"},		  {"xmloption", "content"},
		{"array_nulls", "on"},	   {"TimeZone", "UTC"},			  {"search_path", "pg_catalog, pg_temp"},
	};
	int level = NewGUCNestLevel();

	for (size_t i = 0; i < lengthof(settings); i++)
		(void) set_config_option(settings[i][0], settings[i][1], PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE,
								 true, 0, false);
	return level;
}

TupleDesc
kluster_view_part_columns(void)
{
	TupleDesc columns = CreateTemplateTupleDesc(1);

	TupleDescInitEntry(columns, 1, NULL, BYTEAOID, -1, 0);
	return columns;
}

typedef struct Writer
{
	StringInfoData part;
	Tuplestorestate *parts;
} Writer;

static void
end_part(Writer *writer)
{
	Datum bytes = PointerGetDatum(cstring_to_text_with_len(writer->part.data, writer->part.len));
	bool is_null = false;

	tuplestore_putvalues(writer->parts, kluster_view_part_columns(), &bytes, &is_null);
	pfree(DatumGetPointer(bytes));
	resetStringInfo(&writer->part);
}

static void
put(Writer *writer, const char *bytes, Size length)
{
	while (length > 0)
	{
		Size taken;

		if (writer->part.len == PART_BYTES)
			end_part(writer);
		taken = Min(length, PART_BYTES - writer->part.len);
		appendBinaryStringInfo(&writer->part, bytes, (int) taken);
		bytes += taken;
		length -= taken;
	}
}

static void
put_mark(Writer *writer, char mark)
{
	put(writer, &mark, 1);
}

/* Each compute node has its own OIDs. */
static bool
shows_table_oid(Relation view, AttrNumber column)
{
	const Query *query = linitial(view->rd_rules->rules[0]->actions);
	const TargetEntry *target = list_nth(query->targetList, column - 1);

	return target->resorigcol == TableOidAttributeNumber;
}

/* One whose text gives the same value on the other compute nodes. */
static Oid
output_for(Relation view, Form_pg_attribute column)
{
	Oid function;
	bool is_varlena;

	getTypeOutputInfo(column->atttypid, &function, &is_varlena);
	if (function == F_OIDOUT && shows_table_oid(view, column->attnum) &&
		(!IsUnderPostmaster || !kluster_store_has_nodes_before(9)))
		return F_REGCLASSOUT;
	/* The name alone may fit several functions, and xml_out() drops the declaration. */
	return function == F_REGPROCOUT ? F_REGPROCEDUREOUT : function == F_XML_OUT ? F_TEXTOUT : function;
}

static bool
is_local_relation(Oid relid)
{
	Oid schema = get_rel_namespace(relid);

	return !OidIsValid(schema) || isAnyTempNamespace(schema) ||
		   (IsToastNamespace(schema) && relid >= FirstNormalObjectId);
}

static char *
text_of(FmgrInfo *output, Datum value)
{
	if (output->fn_oid == F_TSQUERYOUT)
		return kluster_query_tree_text(kluster_codec(TSQUERYOID, -1), value);
	/* The others do not have it. They get a number that is far from their own OIDs. */
	if (output->fn_oid == F_REGCLASSOUT && is_local_relation(DatumGetObjectId(value)))
		return psprintf("%u", DatumGetObjectId(value) == InvalidOid ? InvalidOid
																	: OID_MAX - DatumGetObjectId(value));
	return OutputFunctionCall(output, value);
}

static void
put_row(void *writer, TupleTableSlot *slot, FmgrInfo *outputs)
{
	put_mark(writer, ROW);
	for (int i = 0; i < slot->tts_tupleDescriptor->natts; i++)
	{
		char *value = slot->tts_isnull[i] ? NULL : text_of(&outputs[i], slot->tts_values[i]);

		put_mark(writer, value == NULL ? NO_VALUE : VALUE);
		if (value != NULL)
			put(writer, value, strlen(value) + 1);
	}
}

static void
for_each_row(Relation view, void (*take)(void *state, TupleTableSlot *slot, FmgrInfo *outputs), void *state)
{
	TupleDesc columns = RelationGetDescr(view);
	FmgrInfo *outputs = palloc(columns->natts * sizeof(FmgrInfo));
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster row", ALLOCSET_DEFAULT_SIZES);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	/* From the first page, so that the copies have the order of this one. */
	TableScanDesc scan = table_beginscan_strat(view, snapshot, 0, NULL, true, false);
	TupleTableSlot *slot = table_slot_create(view, NULL);
	int level = fix_settings();

	for (int i = 0; i < columns->natts; i++)
		fmgr_info(output_for(view, TupleDescAttr(columns, i)), &outputs[i]);
	while (table_scan_getnextslot(scan, ForwardScanDirection, slot))
	{
		MemoryContext caller = MemoryContextSwitchTo(scratch);

		CHECK_FOR_INTERRUPTS();
		slot_getallattrs(slot);
		take(state, slot, outputs);
		MemoryContextSwitchTo(caller);
		MemoryContextReset(scratch);
	}
	AtEOXact_GUC(false, level);
	ExecDropSingleTupleTableSlot(slot);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	MemoryContextDelete(scratch);
}

void
kluster_write_view_parts(Relation view, Tuplestorestate *parts)
{
	Writer writer = {.parts = parts};

	initStringInfo(&writer.part);
	for_each_row(view, put_row, &writer);
	put_mark(&writer, END);
	end_part(&writer);
	pfree(writer.part.data);
}

static void
add_row_hash(void *sum, TupleTableSlot *slot, FmgrInfo *outputs)
{
	uint64 hash = 0;

	for (int i = 0; i < slot->tts_tupleDescriptor->natts; i++)
	{
		Datum value = slot->tts_values[i];
		bool is_blank = slot->tts_isnull[i] ||
						(outputs[i].fn_oid == F_REGCLASSOUT && is_local_relation(DatumGetObjectId(value)));
		const char *text = is_blank ? "" : text_of(&outputs[i], value);

		hash = hash_bytes_extended((const unsigned char *) text, (int) strlen(text), hash);
	}
	*(uint64 *) sum += hash;
}

/*
 * Equal on nodes whose copies have the same rows; NULL if the view is not populated. A query would not do: its planner runs the
 * functions in the view's indexes with the rights of the caller.
 */
Datum
kluster_view_digest(PG_FUNCTION_ARGS)
{
	Relation view = table_open(PG_GETARG_OID(0), AccessShareLock);
	uint64 sum = 0;

	fcinfo->isnull = view->rd_rel->relkind != RELKIND_MATVIEW || !RelationIsPopulated(view);
	if (!fcinfo->isnull)
		for_each_row(view, add_row_hash, &sum);
	table_close(view, AccessShareLock);
	PG_RETURN_INT64((int64) sum);
}

typedef struct Reader
{
	KlusterResult *parts;
	const char *next; /* the rest of the current part */
	const char *end;
} Reader;

typedef struct Input
{
	FmgrInfo function;
	Oid parameter;
} Input;

static void
need_bytes(Reader *reader)
{
	char **values;
	unsigned long *lengths;

	if (reader->next < reader->end)
		return;
	if (!kluster_fetch(reader->parts, &values, &lengths) || lengths[0] == 0)
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("the stored rows of a materialized view are not complete")));
	reader->next = values[0];
	reader->end = values[0] + lengths[0];
}

static char
take_mark(Reader *reader)
{
	need_bytes(reader);
	return *reader->next++;
}

static char *
take_text(Reader *reader)
{
	StringInfoData value;
	const char *zero = NULL;

	initStringInfo(&value);
	while (zero == NULL)
	{
		need_bytes(reader);
		zero = memchr(reader->next, '\0', reader->end - reader->next);
		appendBinaryStringInfo(&value, reader->next,
							   (int) ((zero != NULL ? zero : reader->end) - reader->next));
		reader->next = zero != NULL ? zero + 1 : reader->end;
	}
	return value.data;
}

/* One that was dropped meanwhile gets a number that is far from the OIDs of this node. */
static Oid
relation_named(const char *name)
{
	Oid relid = RangeVarGetRelid(makeRangeVarFromNameList(textToQualifiedNameList(cstring_to_text(name))),
								 NoLock, true);

	return OidIsValid(relid) ? relid
							 : OID_MAX - hash_bytes((const unsigned char *) name, (int) strlen(name)) / 4;
}

static Datum
value_of(Input *input, char *text)
{
	if (input->function.fn_oid == F_REGPROCIN && pg_str_endswith(text, ")"))
		return DirectFunctionCall1(regprocedurein, CStringGetDatum(text));
	if ((input->function.fn_oid == F_OIDIN || input->function.fn_oid == F_REGCLASSIN) &&
		strspn(text, "-0123456789") == 0)
		return ObjectIdGetDatum(relation_named(text));
	return InputFunctionCall(&input->function, text, input->parameter, -1);
}

static void
take_row(Reader *reader, TupleDesc columns, Input *inputs, Tuplestorestate *rows)
{
	Datum *values = palloc0(columns->natts * sizeof(Datum));
	bool *nulls = palloc(columns->natts * sizeof(bool));

	for (int i = 0; i < columns->natts; i++)
	{
		nulls[i] = take_mark(reader) == NO_VALUE;
		if (!nulls[i])
			values[i] = value_of(&inputs[i], take_text(reader));
	}
	tuplestore_putvalues(rows, columns, values, nulls);
}

/* The input functions of arrays, rows and ranges check the domains within them, by what this process has cached. */
static void
suspend_checks(Oid type)
{
	check_stack_depth();
	if (get_typtype(type) == TYPTYPE_DOMAIN)
	{
		lookup_type_cache(type, TYPECACHE_DOMAIN_CONSTR_INFO)->domainData = NULL;
		type = getBaseType(type);
	}
	if (type_is_multirange(type))
		type = get_multirange_range(type);
	if (type_is_range(type))
		suspend_checks(get_range_subtype(type));
	else if (type_is_array(type))
		suspend_checks(get_element_type(type));
	else if (get_typtype(type) == TYPTYPE_COMPOSITE)
	{
		TupleDesc fields = lookup_rowtype_tupdesc_copy(type, -1);

		for (int i = 0; i < fields->natts; i++)
			if (!TupleDescAttr(fields, i)->attisdropped)
				suspend_checks(TupleDescAttr(fields, i)->atttypid);
	}
}

void
kluster_read_view_parts(KlusterResult *parts, TupleDesc columns, Tuplestorestate *rows)
{
	Input *inputs = palloc(columns->natts * sizeof(Input));
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "kluster row", ALLOCSET_DEFAULT_SIZES);
	Reader reader = {.parts = parts};
	int level = fix_settings();

	for (int i = 0; i < columns->natts; i++)
	{
		/* The constraints of a domain need not hold for the rows of a view. */
		Oid type = getBaseType(TupleDescAttr(columns, i)->atttypid);
		Oid function;

		/* The expressions in the catalogs are text, but have no input function. */
		getTypeInputInfo(type == PG_NODE_TREEOID ? TEXTOID : type, &function, &inputs[i].parameter);
		fmgr_info(function, &inputs[i].function);
		suspend_checks(type);
	}
	while (take_mark(&reader) == ROW)
	{
		MemoryContext caller = MemoryContextSwitchTo(scratch);

		CHECK_FOR_INTERRUPTS();
		take_row(&reader, columns, inputs, rows);
		MemoryContextSwitchTo(caller);
		MemoryContextReset(scratch);
	}
	/* Makes PostgreSQL read the checks again. */
	CallSyscacheCallbacks(CONSTROID, 0);
	AtEOXact_GUC(false, level);
	MemoryContextDelete(scratch);
}
