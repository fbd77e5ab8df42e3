/*
 * type_map.c: the MySQL type for each PostgreSQL type.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_database.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/numeric.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "types/type_map.h"

/*
 * Longer varchar columns become longtext, because all varchar columns of a MySQL row share 65,535 bytes, with
 * four bytes per character. PostgreSQL has already checked the length of the value.
 */
#define VARCHAR_MAX_CHARS 1000

#define BYTES_PER_CHAR 4

/*
 * Types of PostgreSQL whose text form does not depend on the session or the server, so that they can be stored as
 * text. reg* are not among them: their numbers differ between compute nodes.
 */
static bool
keeps_its_text_form(Oid type)
{
	switch (type)
	{
		case JSONOID:
		case JSONBOID: /* MySQL's json loses digits of numbers */
		case XMLOID:
		case INTERVALOID:
		case TIMETZOID:
		case INETOID:
		case CIDROID:
		case MACADDROID:
		case MACADDR8OID:
		case BITOID:
		case VARBITOID:
		case TSVECTOROID:
		case TSQUERYOID:
		case JSONPATHOID:
		case LSNOID:
		case POINTOID:
		case LINEOID:
		case LSEGOID:
		case BOXOID:
		case PATHOID:
		case POLYGONOID:
		case CIRCLEOID:
		/* The types of columns in PostgreSQL's catalogs, which CREATE TABLE AS copies. */
		case CHAROID:
		case INT2VECTOROID:
		case OIDVECTOROID:
		case TIDOID:
		case XIDOID:
		case XID8OID:
		case CIDOID:
			return true;
		default:
			return false;
	}
}

/*
 * Can values of this type, made by an extension or a user, be stored as text? PostgreSQL demands that functions which
 * depend on settings or on other objects are not IMMUTABLE.
 */
static bool
has_immutable_text_form(Oid type)
{
	Oid output;
	Oid input;
	Oid io_param;
	bool is_varlena;

	if (type < FirstNormalObjectId)
		return false;
	getTypeOutputInfo(type, &output, &is_varlena);
	getTypeInputInfo(type, &input, &io_param);
	return func_volatile(output) == PROVOLATILE_IMMUTABLE && func_volatile(input) == PROVOLATILE_IMMUTABLE;
}

/* The text form of a range contains those of its bounds. A renamed value of an enumeration would become invalid. */
static bool
is_range_of_stable_texts(Oid subtype)
{
	KlusterType bound;

	return OidIsValid(subtype) && kluster_type_of(subtype, -1, &bound) && bound.form != KLUSTER_LABEL &&
		   bound.form != KLUSTER_MONEY && bound.form != KLUSTER_ARRAY &&
		   get_typtype(bound.type) != TYPTYPE_COMPOSITE;
}

static bool
has_storable_columns(Oid type)
{
	TupleDesc columns = lookup_rowtype_tupdesc(type, -1);
	bool storable = true;

	for (int i = 0; i < columns->natts && storable; i++)
	{
		Form_pg_attribute column = TupleDescAttr(columns, i);
		KlusterType mapped;

		storable = column->attisdropped || kluster_type_of(column->atttypid, column->atttypmod, &mapped);
	}
	ReleaseTupleDesc(columns);
	return storable;
}

/* Are values stored in a text form? row_json.c has the one of composite types; all others have PostgreSQL's. */
static bool
is_stored_as_text(Oid type)
{
	check_stack_depth();
	switch (get_typtype(type))
	{
		case TYPTYPE_BASE:
			return keeps_its_text_form(type) || has_immutable_text_form(type);
		case TYPTYPE_RANGE:
			return is_range_of_stable_texts(get_range_subtype(type));
		case TYPTYPE_MULTIRANGE:
			return is_range_of_stable_texts(get_range_subtype(get_multirange_range(type)));
		case TYPTYPE_COMPOSITE:
			return has_storable_columns(type);
		default:
			return false;
	}
}

int
kluster_precision_of(int32 typmod)
{
	return ((typmod - VARHDRSZ) >> 16) & 0xffff;
}

/* The scale has 11 bits including a sign. */
int
kluster_scale_of(int32 typmod)
{
	return (((typmod - VARHDRSZ) & 0x7ff) ^ 1024) - 1024;
}

static KlusterForm
numeric_form(int32 typmod)
{
	if (typmod < VARHDRSZ)
		return KLUSTER_OPAQUE;
	if (kluster_precision_of(typmod) > KLUSTER_DECIMAL_PRECISION || kluster_scale_of(typmod) < 0 ||
		kluster_scale_of(typmod) > KLUSTER_DECIMAL_SCALE ||
		kluster_scale_of(typmod) > kluster_precision_of(typmod))
		return KLUSTER_OPAQUE;
	return KLUSTER_DECIMAL;
}

static bool
form_of(Oid type, int32 typmod, KlusterForm *form)
{
	switch (type)
	{
		case BOOLOID:
			*form = KLUSTER_BOOLEAN;
			return true;
		case INT2OID:
		case INT4OID:
		case INT8OID:
		case OIDOID:
			*form = KLUSTER_INTEGER;
			return true;
		case FLOAT4OID:
		case FLOAT8OID:
			*form = KLUSTER_FLOAT;
			return true;
		case NUMERICOID:
			*form = numeric_form(typmod);
			return true;
		case MONEYOID:
			*form = KLUSTER_MONEY;
			return true;
		case TEXTOID:
		case VARCHAROID:
		case NAMEOID:
			*form = KLUSTER_TEXT;
			return true;
		case BPCHAROID:
			*form = typmod < VARHDRSZ ? KLUSTER_OPAQUE : KLUSTER_PADDED;
			return true;
		case BYTEAOID:
			*form = KLUSTER_BYTES;
			return true;
		case UUIDOID:
			*form = KLUSTER_UUID;
			return true;
		case DATEOID:
			*form = KLUSTER_DATE;
			return true;
		case TIMEOID:
			*form = KLUSTER_TIME;
			return true;
		case TIMESTAMPOID:
			*form = KLUSTER_TIMESTAMP;
			return true;
		case TIMESTAMPTZOID:
			*form = KLUSTER_TIMESTAMPTZ;
			return true;
		default:
			break;
	}
	if (get_typtype(type) == TYPTYPE_ENUM)
		*form = KLUSTER_LABEL;
	else if (is_stored_as_text(type))
		*form = KLUSTER_OPAQUE;
	else
		return false;
	return true;
}

Oid
kluster_array_element(Oid type)
{
	/* PostgreSQL treats these two as arrays, but their text form is another one. */
	return type == INT2VECTOROID || type == OIDVECTOROID ? InvalidOid : get_element_type(type);
}

bool
kluster_type_of(Oid type, int32 typmod, KlusterType *mapped)
{
	Oid element;

	mapped->typmod = typmod;
	mapped->type = getBaseTypeAndTypmod(type, &mapped->typmod);
	element = kluster_array_element(mapped->type);
	if (OidIsValid(element))
	{
		KlusterType below;

		mapped->form = KLUSTER_ARRAY;
		return kluster_type_of(element, mapped->typmod, &below);
	}
	return form_of(mapped->type, mapped->typmod, &mapped->form);
}

void
kluster_require_type(Oid type, int32 typmod, const char *column, KlusterType *mapped)
{
	if (!kluster_type_of(type, typmod, mapped))
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("column \"%s\" has type %s, which shards cannot store", column, format_type_be(type)),
			 errhint(
				 "Use another type, such as text or jsonb, or a temporary table, which is stored on the compute node.")));
}

/* varchar(n) if possible, otherwise longtext. */
static void
append_text_type(StringInfo out, int chars, int key_bytes)
{
	if (key_bytes > 0 && (chars < 0 || chars > key_bytes / BYTES_PER_CHAR))
		chars = key_bytes / BYTES_PER_CHAR;
	if (chars < 0 || chars > VARCHAR_MAX_CHARS)
		appendStringInfoString(out, "longtext");
	else
		appendStringInfo(out, "varchar(%d)", chars);
}

static void
append_integer_type(StringInfo out, Oid type)
{
	appendStringInfoString(out, type == INT2OID	  ? "smallint"
								: type == INT4OID ? "int"
								: type == INT8OID ? "bigint"
												  : "int unsigned");
}

static int
fraction_digits(int32 typmod)
{
	return typmod < 0 || typmod > 6 ? 6 : typmod;
}

static void
refuse_in_index(Oid type, const char *column)
{
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("column \"%s\" of type %s cannot be part of an index", column, format_type_be(type)),
			 type == NUMERICOID
				 ? errhint("Give the type a precision of at most %d digits, such as numeric(20,2).",
						   KLUSTER_DECIMAL_PRECISION)
				 : 0));
}

void
kluster_append_column_type(StringInfo out, Oid type, int32 typmod, const char *column, int key_bytes)
{
	KlusterType mapped;

	kluster_require_type(type, typmod, column, &mapped);
	if (key_bytes > 0 && !kluster_has_equality(&mapped))
		refuse_in_index(type, column);
	switch (mapped.form)
	{
		case KLUSTER_BOOLEAN:
			appendStringInfoString(out, "tinyint(1)");
			break;
		case KLUSTER_INTEGER:
			append_integer_type(out, mapped.type);
			break;
		case KLUSTER_FLOAT:
			appendStringInfoString(out, "double");
			break;
		case KLUSTER_DECIMAL:
			appendStringInfo(out, "decimal(%d,%d)", kluster_precision_of(mapped.typmod),
							 kluster_scale_of(mapped.typmod));
			break;
		case KLUSTER_TEXT:
			append_text_type(out, mapped.type == NAMEOID ? NAMEDATALEN : (int) mapped.typmod - VARHDRSZ,
							 key_bytes);
			break;
		case KLUSTER_LABEL:
			append_text_type(out, NAMEDATALEN, key_bytes);
			break;
		case KLUSTER_PADDED:
			append_text_type(out, (int) mapped.typmod - VARHDRSZ, key_bytes);
			break;
		case KLUSTER_BYTES:
			if (key_bytes > 0)
				appendStringInfo(out, "varbinary(%d)", key_bytes);
			else
				appendStringInfoString(out, "longblob");
			break;
		case KLUSTER_MONEY:
			appendStringInfoString(out, "bigint");
			break;
		case KLUSTER_UUID:
			appendStringInfoString(out, "binary(16)");
			break;
		case KLUSTER_DATE:
			appendStringInfoString(out, "date");
			break;
		case KLUSTER_TIME:
			appendStringInfo(out, "time(%d)", fraction_digits(mapped.typmod));
			break;
		case KLUSTER_TIMESTAMP:
		case KLUSTER_TIMESTAMPTZ:
			appendStringInfo(out, "datetime(%d)", fraction_digits(mapped.typmod));
			break;
		case KLUSTER_ARRAY:
			appendStringInfoString(out, "json");
			break;
		case KLUSTER_OPAQUE:
			appendStringInfoString(out, "longtext");
			break;
	}
}

bool
kluster_has_equality(const KlusterType *type)
{
	return type->form != KLUSTER_ARRAY && type->form != KLUSTER_OPAQUE;
}

/* Types that are stored as text have no value in common. */
static char *
any_text(Oid type)
{
	switch (type)
	{
		case NUMERICOID:
			return "'0'";
		case JSONOID:
		case JSONBOID:
			return "'null'";
		default:
			return NULL;
	}
}

char *
kluster_any_literal(KlusterForm form, Oid type)
{
	switch (form)
	{
		case KLUSTER_TEXT:
		case KLUSTER_PADDED:
		case KLUSTER_BYTES:
			return "''";
		case KLUSTER_UUID:
			return "0x00000000000000000000000000000000";
		case KLUSTER_DATE:
		case KLUSTER_TIMESTAMP:
		case KLUSTER_TIMESTAMPTZ:
			return "'2000-01-01'";
		case KLUSTER_TIME:
			return "'00:00'";
		case KLUSTER_ARRAY:
			return "CAST('[]' AS JSON)";
		case KLUSTER_OPAQUE:
			return any_text(type);
		case KLUSTER_LABEL:
			return NULL;
		default:
			return "0";
	}
}

/* C.UTF-8 of the C library compares code points. */
static bool
database_compares_code_points(void)
{
	HeapTuple tuple = SearchSysCache1(DATABASEOID, ObjectIdGetDatum(MyDatabaseId));
	bool is_null;
	char *name;
	bool answer;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for database %u", MyDatabaseId);
	name = TextDatumGetCString(SysCacheGetAttr(DATABASEOID, tuple, Anum_pg_database_datcollate, &is_null));
	answer = ((Form_pg_database) GETSTRUCT(tuple))->datlocprovider == COLLPROVIDER_LIBC &&
			 (pg_strcasecmp(name, "C.UTF-8") == 0 || pg_strcasecmp(name, "C.utf8") == 0);
	ReleaseSysCache(tuple);
	return answer;
}

/* C and POSIX compare bytes. In UTF-8, comparing code points gives the same order. */
bool
kluster_compares_bytes(Oid collation)
{
	if (!OidIsValid(collation))
		return false;
	return kluster_is_c_collation(collation) ||
		   (collation == DEFAULT_COLLATION_OID && database_compares_code_points());
}

bool
kluster_has_order(const KlusterType *type, Oid collation)
{
	switch (type->form)
	{
		case KLUSTER_TEXT:
		case KLUSTER_PADDED:
			return kluster_compares_bytes(collation);
		case KLUSTER_LABEL:
			return false;
		default:
			return kluster_has_equality(type);
	}
}
