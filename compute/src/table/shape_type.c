/*
 * shape_type.c: the possible type changes of a column with values.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "types/enum_label.h"
#include "table/shape_type.h"

/* Types whose stored text equals the result of a cast to text. */
static bool
is_text(Oid base_type, KlusterForm form)
{
	return form == KLUSTER_TEXT || form == KLUSTER_LABEL || base_type == JSONOID || base_type == JSONBOID;
}

/*
 * Does the stored text equal the result of a cast from one type to the other? Not after a change to jsonb,
 * because the old text is kept.
 */
static bool
keeps_text(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	return is_text(from->base_type, from->form) && is_text(to->base_type, to->form) &&
		   (from->base_type != JSONBOID || to->base_type == JSONOID);
}

/*
 * Both types are stored in the same way, so MySQL need not change anything. Is every value valid for the new
 * type, or is an invalid value detected when it is read?
 */
static bool
keeps(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	if (from->base_type == to->base_type)
		return true;
	if (keeps_text(from, to))
		return true;
	/*
	 * A stored double precision may not be a valid real, or may differ from the real with which it is
	 * compared. An interval is no inet.
	 */
	if (from->form == KLUSTER_ARRAY || from->form == KLUSTER_OPAQUE)
		return from->base_type == CIDROID && to->base_type == INETOID;
	return to->base_type != FLOAT4OID;
}

static bool
converts_decimal(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	int old_precision;
	int old_scale;
	int new_precision;
	int new_scale;

	return sscanf(from->type, "decimal(%d,%d)", &old_precision, &old_scale) == 2 &&
		   sscanf(to->type, "decimal(%d,%d)", &new_precision, &new_scale) == 2 && new_scale >= old_scale;
}

/* Does the new type limit or round values in a way that its type in MySQL does not tell? */
static bool
has_unknown_limit(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	bool is_length =
		to->form == KLUSTER_TEXT || to->base_type == VARCHARARRAYOID || to->base_type == VARBITOID;

	if (to->modifier < 0 || (strcmp(to->type, "longtext") != 0 && to->form != KLUSTER_ARRAY))
		return false;
	/* Their text is shorter than every varchar that is a longtext in MySQL for its length. */
	if (to->form == KLUSTER_TEXT && to->layout == 0 &&
		(from->form == KLUSTER_INTEGER || from->form == KLUSTER_DECIMAL || from->form == KLUSTER_LABEL))
		return false;
	if (from->base_type != to->base_type || from->modifier < 0)
		return true;
	return is_length ? to->modifier < from->modifier : to->modifier != from->modifier;
}

/* Does MySQL convert the values like PostgreSQL, and can it restore the old ones in a rollback? */
static bool
converts(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	/* An int and an oid keep their bits, and not their value. */
	if (has_unknown_limit(from, to) || (from->base_type == OIDOID && to->base_type == INT4OID) ||
		(to->base_type == OIDOID && (from->base_type == INT2OID || from->base_type == INT4OID)))
		return false;
	if (strcmp(from->type, to->type) == 0 && from->form == to->form)
		return keeps(from, to);
	/* Its sentinels would become values. */
	if ((from->layout & KLUSTER_WITH_ROOM) != 0)
		return false;
	if (is_text(from->base_type, from->form))
		return keeps_text(from, to);
	/* In an index, a bytea column has a limited length. MySQL refuses longer values. */
	if (from->form == KLUSTER_BYTES)
		return to->form == KLUSTER_BYTES;
	if (from->form == KLUSTER_INTEGER)
		return to->form == KLUSTER_INTEGER || to->form == KLUSTER_DECIMAL || to->form == KLUSTER_TEXT;
	if (from->form == KLUSTER_BOOLEAN)
		return to->form == KLUSTER_INTEGER;
	if (from->form == KLUSTER_DATE)
		return to->form == KLUSTER_TIMESTAMP;
	if (from->form == KLUSTER_DECIMAL)
		return to->form == KLUSTER_TEXT || (to->form == KLUSTER_DECIMAL && converts_decimal(from, to));
	if (from->form == to->form && (from->form == KLUSTER_TIMESTAMP || from->form == KLUSTER_TIMESTAMPTZ))
		return strcmp(to->type, "datetime(6)") == 0;
	return false;
}

/* Refuses enumerations with renamed values, because their stored text differs from the labels. */
static void
refuse_renamed(const KlusterTableShape *shape, const KlusterColumnShape *column)
{
	if (column->form == KLUSTER_LABEL && kluster_is_renamed(column->base_type))
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg(
				 "cannot change the type of column \"%s\" of table \"%s\": values of type %s have been renamed",
				 column->name, shape->label, format_type_be(column->base_type)),
			 errhint(
				 "Add a column of the new type, UPDATE it from the old column, and drop the old column.")));
}

bool
kluster_shard_converts(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	bool is_renamed = from->base_type != to->base_type &&
					  ((from->form == KLUSTER_LABEL && kluster_is_renamed(from->base_type)) ||
					   (to->form == KLUSTER_LABEL && kluster_is_renamed(to->base_type)));

	return !is_renamed && converts(from, to);
}

static void
check_change(const KlusterTableShape *shape, const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	if (from->base_type != to->base_type)
	{
		refuse_renamed(shape, from);
		refuse_renamed(shape, to);
	}
	if (converts(from, to))
		return;
	if (from->pg_type != to->pg_type)
		ereport(
			ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("cannot change the type of column \"%s\" of table \"%s\" from %s to %s", to->name,
					shape->label, format_type_be(from->pg_type), format_type_be(to->pg_type)),
			 errhint(
				 "Add a column of the new type, UPDATE it from the old column, and drop the old column.")));
	ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot change column \"%s\" of table \"%s\" to a narrower type", to->name,
						   shape->label)));
}

void
kluster_check_type_changes(const KlusterTableShape *before, KlusterTableShape *after)
{
	for (int i = 0; i < after->column_count; i++)
	{
		KlusterColumnShape *to = &after->columns[i];
		const KlusterColumnShape *from = kluster_shape_column(before, to->number);

		if (from != NULL)
			check_change(after, from, to);
	}
}

bool
kluster_needs_reading(Oid before, Oid after)
{
	Oid type = getBaseType(after);

	return getBaseType(before) != type &&
		   (get_typtype(type) == TYPTYPE_ENUM || type == JSONOID || type == JSONBOID);
}
