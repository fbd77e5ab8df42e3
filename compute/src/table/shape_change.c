/*
 * shape_change.c: the clauses of ALTER TABLE that lead from one shape to another.
 *
 * MySQL manual, "Online DDL Operations", says which clauses need no rebuild.
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "base/assertion.h"
#include "base/quote.h"
#include "index/virtual_key.h"
#include "table/keys/key_formula.h"
#include "table/keys/key_lock.h"
#include "table/layout/key_size.h"
#include "table/keys/overflow.h"
#include "table/keys/shape_key.h"
#include "table/layer.h"
#include "table/layout/pack.h"
#include "table/shape_change.h"
#include "table/shape_foreign_key.h"
#include "table/shape_text.h"

/* A varchar with fewer characters stores its length in one byte, and all others in two. */
#define LONG_VARCHAR 64

/* What an index of InnoDB holds: 3072 bytes. A column with a fixed size is counted as SMALL_CHARACTERS. */
#define KEY_CHARACTERS 768
#define SMALL_CHARACTERS 8

/* The kinds of clauses, in the order of their steps. */
typedef enum Stage
{
	DROP_KEY_LOCK,
	DROP_STAMPS,
	DROP_VIRTUAL_KEYS,
	DROP_VIRTUAL_COLUMNS,
	DROP_KEYS,
	WIDEN_COLUMNS,
	RENAME_COLUMNS,
	ADD_COLUMNS,
	ADD_PACKED,
	ADD_VIRTUAL_COLUMNS,
	ADD_KEYS,
	RENAME_FOR_LAYERS,
	ADD_LAYERS,
	ADD_STAMPS,
	ADD_KEY_LOCK,
	STAGES
} Stage;

typedef struct Clauses
{
	StringInfoData now;
	StringInfoData then;
	StringInfoData back;
} Clauses;

typedef struct Change
{
	const KlusterTableShape *before;
	const KlusterTableShape *after;
	const KlusterKeyShape **successors; /* for each key of `before`, the same one in `after`; NULL: none */
	List *passed; /* keys that become the own index of a foreign key, or have been one */
	bool is_one_step;
	Clauses stages[STAGES];
	StringInfoData at_commit;
} Change;

/* MySQL would copy the table for a virtual column together with most other clauses. */
static Clauses *
clauses_of(Change *change, Stage stage)
{
	return &change->stages[change->is_one_step && stage < RENAME_FOR_LAYERS ? DROP_KEYS : stage];
}

/* Begins the next clause with `words`. */
static StringInfo
clause(StringInfo out, const char *words)
{
	appendStringInfo(out, "%s%s", out->len > 0 ? ", " : "", words);
	return out;
}

static void
named_clause(StringInfo out, const char *words, const char *name)
{
	kluster_append_identifier(clause(out, words), name);
}

/* `words`: RENAME COLUMN or RENAME INDEX, with a blank. */
static void
rename_both_ways(Clauses *clauses, const char *words, const char *from, const char *to)
{
	named_clause(&clauses->now, words, from);
	appendStringInfoString(&clauses->now, " TO ");
	kluster_append_identifier(&clauses->now, to);
	named_clause(&clauses->back, words, to);
	appendStringInfoString(&clauses->back, " TO ");
	kluster_append_identifier(&clauses->back, from);
}

/* Columns */

static int
varchar_length(const char *type)
{
	int length;

	return sscanf(type, "varchar(%d)", &length) == 1 ? length : -1;
}

/* Then the shard knows neither its NOT NULL nor its default. */
static bool
is_virtual(const KlusterColumnShape *column)
{
	return column->has_layer || kluster_is_packed(column);
}

static bool
widens_in_place(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	int old = varchar_length(from->type);
	int new = varchar_length(to->type);

	return !to->has_layer && old >= 0 && new > old && (old >= LONG_VARCHAR) == (new >= LONG_VARCHAR);
}

bool
kluster_rewrites_column(const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	if (is_virtual(to))
		return false;
	return from->not_null != to->not_null ||
		   (strcmp(from->type, to->type) != 0 && !widens_in_place(from, to));
}

/* The default of these types must be an expression, for which MySQL copies the table. */
static bool
takes_no_literal(const char *type)
{
	return strcmp(type, "longtext") == 0 || strcmp(type, "longblob") == 0 || strcmp(type, "json") == 0;
}

/* Do existing rows get the value without any default? */
static bool
is_implicit(const KlusterColumnShape *column)
{
	return column->initial == NULL ||
		   (column->not_null && takes_no_literal(column->type) &&
			(strcmp(column->initial, "''") == 0 || strcmp(column->initial, "X''") == 0));
}

bool
kluster_rewrites_for_column(const KlusterColumnShape *added)
{
	return !is_virtual(added) && takes_no_literal(added->type) && !is_implicit(added);
}

static void
redefine_column(StringInfo out, const char *name, const KlusterColumnShape *to)
{
	named_clause(out, "CHANGE COLUMN ", name);
	appendStringInfoChar(out, ' ');
	kluster_append_column_definition(out, to, to->not_null);
}

static void
change_column(Change *change, const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	Clauses *clauses = clauses_of(change, WIDEN_COLUMNS);

	KLUSTER_ASSERT(from->has_layer == to->has_layer && kluster_is_packed(from) == kluster_is_packed(to));
	if (is_virtual(to) || (strcmp(from->type, to->type) == 0 && from->not_null == to->not_null))
	{
		if (strcmp(from->name, to->name) != 0)
			rename_both_ways(clauses_of(change, RENAME_COLUMNS), "RENAME COLUMN ", from->name, to->name);
		return;
	}
	redefine_column(&clauses->now, from->name, to);
	/* MySQL copies the table for a shorter varchar. A longer one does no harm: PostgreSQL checks the length. */
	if (change->is_one_step || !change->after->is_large || strcmp(from->name, to->name) != 0)
		redefine_column(&clauses->back, to->name, from);
}

char *
kluster_retired_name(const KlusterTableShape *after, const KlusterColumnShape *column)
{
	return psprintf("kluster_dropped_%d_%u", column->number, after->command);
}

static const char *
any_default(const KlusterColumnShape *column)
{
	if (takes_no_literal(column->type))
		return "('0')";
	return column->form == KLUSTER_LABEL ? "''" : kluster_any_literal(column->form, column->base_type);
}

/* The column gets no values any more. A default allows this without the rebuild that NULL needs. */
static void
put_out_of_use(Clauses *clauses, const KlusterColumnShape *column, char *name, bool is_rebuilt)
{
	KlusterColumnShape unused = *column;

	if (!column->not_null || is_virtual(column))
	{
		rename_both_ways(clauses, "RENAME COLUMN ", column->name, name);
		return;
	}
	unused.name = name;
	unused.not_null = !is_rebuilt;
	redefine_column(&clauses->now, column->name, &unused);
	if (unused.not_null)
		appendStringInfo(&clauses->now, " DEFAULT %s", any_default(column));
	redefine_column(&clauses->back, name, column);
}

static void
drop_layer(StringInfo out, AttrNumber number, bool with_old)
{
	named_clause(out, "DROP COLUMN ", kluster_layer_part(number, "new"));
	named_clause(out, "DROP COLUMN ", kluster_layer_part(number, "set"));
	if (with_old)
		named_clause(out, "DROP COLUMN ", kluster_layer_part(number, "old"));
}

/* A dropped column is removed at the commit. Until then it must not affect new rows, or another column with its name. */
static void
retire_column(Change *change, const KlusterColumnShape *column)
{
	char *name = kluster_retired_name(change->after, column);

	put_out_of_use(clauses_of(change, RENAME_COLUMNS), column, name, change->is_one_step);
	named_clause(&change->at_commit, "DROP COLUMN ", name);
	if (column->has_layer)
		drop_layer(&change->at_commit, column->number, true);
}

/* `from`: NULL for a new column. */
static void
add_layer(Change *change, const KlusterColumnShape *from, const KlusterColumnShape *to)
{
	Clauses *clauses = clauses_of(change, ADD_LAYERS);
	char *old = kluster_layer_part(to->number, "old");

	kluster_append_layer(clause(&clauses->now, ""), "ADD COLUMN ", to,
						 from == NULL ? kluster_for_definition(to->initial) : NULL, false);
	named_clause(&clauses->then, "ALTER COLUMN ", kluster_layer_part(to->number, "set"));
	appendStringInfoString(&clauses->then, " SET DEFAULT 1");
	named_clause(&clauses->back, "DROP COLUMN ", to->name);
	drop_layer(&clauses->back, to->number, from == NULL);
	if (from == NULL)
		return;
	put_out_of_use(clauses_of(change, RENAME_FOR_LAYERS), from, old, false);
	named_clause(&clauses->then, "ALTER COLUMN ", old);
	appendStringInfoString(&clauses->then, " SET INVISIBLE");
	named_clause(&clauses->back, "ALTER COLUMN ", old);
	appendStringInfoString(&clauses->back, " SET VISIBLE");
}

/* Jobs create tables from the text of SHOW CREATE TABLE, which does not show every literal as it was. */
static bool
is_shown_unchanged(const char *literal)
{
	return literal[0] != 'X' && strcmp(kluster_for_definition(literal), literal) == 0;
}

/* MySQL does not take TIMESTAMP'…' and the like as a default. */
static const char *
without_type(const KlusterColumnShape *column)
{
	const char *literal = column->initial;

	return strncmp(literal, "TIME", 4) == 0 || strncmp(literal, "DATE", 4) == 0 ? strchr(literal, '\'')
																				: literal;
}

static void
add_packed(Change *change, const KlusterColumnShape *column)
{
	Clauses *clauses = &change->stages[ADD_PACKED];

	if (clauses->now.len == 0 && !kluster_has_pack(change->before))
	{
		clause(&clauses->now, "ADD COLUMN " KLUSTER_PACK_TEXT);
		named_clause(&clauses->back, "DROP COLUMN ", KLUSTER_PACK);
	}
	appendStringInfoString(clause(&clauses->now, "ADD COLUMN "), kluster_packed_column_text(column));
	named_clause(&clauses->back, "DROP COLUMN ", column->name);
}

/* The default is only for the rows that are there. */
static void
add_column(Change *change, const KlusterColumnShape *column)
{
	Clauses *clauses = clauses_of(change, ADD_COLUMNS);
	bool is_literal = !takes_no_literal(column->type);

	if (column->has_layer)
	{
		add_layer(change, NULL, column);
		return;
	}
	if (kluster_is_packed(column))
	{
		add_packed(change, column);
		return;
	}
	kluster_append_column_definition(clause(&clauses->now, "ADD COLUMN "), column, column->not_null);
	named_clause(&clauses->back, "DROP COLUMN ", column->name);
	if (is_implicit(column))
		return;
	if (is_literal)
		appendStringInfo(&clauses->now, " DEFAULT %s", without_type(column));
	else
		appendStringInfo(&clauses->now, " DEFAULT (%s)", kluster_for_definition(column->initial));
	if (!is_literal || is_shown_unchanged(column->initial))
		return;
	named_clause(&clauses->then, "ALTER COLUMN ", column->name);
	appendStringInfoString(&clauses->then, column->not_null ? " DROP DEFAULT" : " SET DEFAULT NULL");
}

static void
compare_columns(Change *change)
{
	const KlusterTableShape *before = change->before;
	const KlusterTableShape *after = change->after;

	for (int i = 0; i < before->column_count; i++)
	{
		const KlusterColumnShape *new = kluster_shape_column(after, before->columns[i].number);

		if (new == NULL)
			retire_column(change, &before->columns[i]);
		else if (new->has_layer && !before->columns[i].has_layer)
			add_layer(change, &before->columns[i], new);
		else
			change_column(change, &before->columns[i], new);
	}
	for (int i = 0; i < after->column_count; i++)
		if (kluster_shape_column(before, after->columns[i].number) == NULL)
			add_column(change, &after->columns[i]);
}

static bool
has_same_overflow(const KlusterColumnShape *column, const KlusterTableShape *other)
{
	const KlusterColumnShape *same = kluster_shape_column(other, column->number);

	return same != NULL && same->longest > 0 &&
		   (same->form == KLUSTER_BYTES) == (column->form == KLUSTER_BYTES);
}

/* A former overflow is removed at the commit, like a dropped column. */
static void
compare_overflows(Change *change)
{
	for (int i = 0; i < change->before->column_count; i++)
	{
		const KlusterColumnShape *column = &change->before->columns[i];
		char *retired;

		if (column->longest == 0 || has_same_overflow(column, change->after))
			continue;
		retired = psprintf("%s_long", kluster_retired_name(change->after, column));
		rename_both_ways(clauses_of(change, RENAME_COLUMNS), "RENAME COLUMN ",
						 kluster_overflow_part(column->number), retired);
		named_clause(&change->at_commit, "DROP COLUMN ", retired);
	}
	for (int i = 0; i < change->after->column_count; i++)
	{
		const KlusterColumnShape *column = &change->after->columns[i];
		Clauses *clauses = clauses_of(change, ADD_COLUMNS);

		if (column->longest == 0 || has_same_overflow(column, change->before))
			continue;
		appendStringInfoString(clause(&clauses->now, "ADD COLUMN "), kluster_overflow_definition(column));
		named_clause(&clauses->back, "DROP COLUMN ", kluster_overflow_part(column->number));
	}
}

/* Adds or drops the column of a table without columns. */
static void
compare_emptiness(Change *change)
{
	Clauses *clauses = clauses_of(change, ADD_COLUMNS);
	bool was_empty = change->before->column_count == 0;

	if (was_empty == (change->after->column_count == 0))
		return;
	named_clause(was_empty ? &clauses->now : &clauses->back, "DROP COLUMN ", KLUSTER_NO_COLUMN);
	clause(was_empty ? &clauses->back : &clauses->now, "ADD COLUMN " KLUSTER_NO_COLUMN_TEXT);
}

/* Keys */

static const KlusterKeyShape *
key_of(const KlusterTableShape *shape, Oid index)
{
	for (int i = 0; i < shape->key_count; i++)
		if (shape->keys[i].index == index)
			return &shape->keys[i];
	return NULL;
}

static const KlusterKeyShape *
predecessor_of(const Change *change, const KlusterKeyShape *key)
{
	for (int i = 0; i < change->before->key_count; i++)
		if (change->successors[i] == key)
			return &change->before->keys[i];
	return NULL;
}

/*
 * Can the shard keep its index for a key that the catalogs have got anew, as for USING INDEX or a longer varchar? An index on
 * complete values stays one when a column is widened.
 */
static bool
can_keep(const Change *change, const KlusterKeyShape *old, const KlusterKeyShape *new)
{
	int characters = 0;
	bool is_widened = false;

	if (!kluster_is_same_key(change->before, old, change->after, new) || old->condition != NULL)
		return false;
	for (int i = 0; i < old->column_count; i++)
	{
		const KlusterColumnShape *from = kluster_shape_column(change->before, old->columns[i]);
		const KlusterColumnShape *to = kluster_shape_column(change->after, new->columns[i]);

		if (from == NULL || to == NULL || kluster_rewrites_column(from, to))
			return false;
		is_widened = is_widened || widens_in_place(from, to);
		characters += takes_no_literal(kluster_stored_type(to))
						  ? kluster_key_prefix(new, kluster_stored_type(to))
						  : Max(varchar_length(to->type), SMALL_CHARACTERS);
	}
	return !is_widened || characters <= KEY_CHARACTERS;
}

static void
find_successors(Change *change)
{
	const KlusterTableShape *before = change->before;
	const KlusterTableShape *after = change->after;

	change->successors = palloc0(sizeof(KlusterKeyShape *) * (before->key_count + 1));
	for (int i = 0; i < before->key_count; i++)
	{
		const KlusterKeyShape *old = &before->keys[i];
		const KlusterKeyShape *same = key_of(after, old->index);

		if (same != NULL && kluster_is_same_key(before, old, after, same))
			change->successors[i] = same;
		for (int k = 0; same == NULL && change->successors[i] == NULL && k < after->key_count; k++)
		{
			const KlusterKeyShape *new = &after->keys[k];

			if (key_of(before, new->index) == NULL && predecessor_of(change, new) == NULL &&
				can_keep(change, old, new))
				change->successors[i] = new;
		}
	}
}

bool
kluster_rewrites_for_keys(const KlusterTableShape *before, const KlusterTableShape *after)
{
	Change change = {.before = before, .after = after};

	find_successors(&change);
	for (int i = 0; i < before->key_count; i++)
		if (change.successors[i] == NULL && kluster_is_computed_key(&before->keys[i]))
			return true;
	for (int i = 0; i < after->key_count; i++)
		if (predecessor_of(&change, &after->keys[i]) == NULL && kluster_is_computed_key(&after->keys[i]))
			return true;
	return false;
}

static void
drop_key(StringInfo out, const KlusterKeyShape *key)
{
	if (key->primary)
		clause(out, "DROP PRIMARY KEY");
	else
		named_clause(out, "DROP INDEX ", key->name);
}

/* A deferrable key is unique at first, so that MySQL checks the existing rows. Then it becomes an ordinary index. */
static void
add_key(Change *change, const KlusterKeyShape *key)
{
	Clauses *clauses = clauses_of(change, ADD_KEYS);
	KlusterKeyShape checked = *key;

	/* The same key with other expressions has been checked. */
	checked.deferrable = key->deferrable && key_of(change->before, key->index) != NULL;
	kluster_append_key_definition(clause(&clauses->now, "ADD "), change->after, &checked);
	drop_key(&clauses->back, key);
	if (checked.deferrable == key->deferrable)
		return;
	drop_key(&clauses->then, key);
	kluster_append_key_definition(clause(&clauses->then, "ADD "), change->after, key);
}

static void
compare_keys(Change *change)
{
	Clauses *clauses = clauses_of(change, DROP_KEYS);

	for (int i = 0; i < change->before->key_count; i++)
	{
		const KlusterKeyShape *old = &change->before->keys[i];
		const KlusterKeyShape *new = change->successors[i];

		if (list_member_ptr(change->passed, old))
			continue;
		if (new == NULL)
		{
			drop_key(&clauses->now, old);
			kluster_append_key_definition(clause(&clauses->back, "ADD "), change->before, old);
		}
		else if (!old->primary && strcmp(old->name, new->name) != 0)
			rename_both_ways(clauses, "RENAME INDEX ", old->name, new->name);
	}
	for (int i = 0; i < change->after->key_count; i++)
		if (predecessor_of(change, &change->after->keys[i]) == NULL &&
			!list_member_ptr(change->passed, &change->after->keys[i]))
			add_key(change, &change->after->keys[i]);
}

/* Unlike stored index columns, they are dropped at once: MySQL would refuse later changes of the columns that they read. */
static void
compare_virtual_keys(Change *change, bool adds)
{
	const KlusterTableShape *shape = adds ? change->after : change->before;
	const KlusterTableShape *other = adds ? change->before : change->after;
	Clauses *columns = &change->stages[adds ? ADD_VIRTUAL_COLUMNS : DROP_VIRTUAL_COLUMNS];
	Clauses *keys = &change->stages[adds ? ADD_KEYS : DROP_VIRTUAL_KEYS];
	ListCell *cell;

	foreach(cell, kluster_virtual_keys(shape->index_columns))
	{
		const KlusterIndexColumn *column = lfirst(cell);
		const KlusterIndexColumn *same =
			kluster_named_index_column(kluster_virtual_keys(other->index_columns), column->name);
		char *text = kluster_virtual_key_text("ADD COLUMN ", shape, column);

		if (same != NULL && strcmp(kluster_virtual_key_text("ADD COLUMN ", other, same), text) == 0)
			continue;
		clause(adds ? &columns->now : &columns->back, text);
		clause(adds ? &columns->back : &columns->now, kluster_drop_virtual_key_text(column));
		kluster_append_index_column_key(clause(adds ? &keys->now : &keys->back, "ADD "), column);
		named_clause(adds ? &keys->back : &keys->now, "DROP INDEX ", column->name);
	}
}

/* A table has the hidden key as long as it has no primary key. */
static void
compare_hidden_key(Change *change)
{
	Clauses *clauses = clauses_of(change, ADD_KEYS);
	bool had = !change->before->has_primary;

	if (had == !change->after->has_primary)
		return;
	named_clause(had ? &clauses->now : &clauses->back, "DROP COLUMN ", KLUSTER_ROW_ID);
	clause(had ? &clauses->back : &clauses->now, "ADD COLUMN " KLUSTER_ROW_ID_TEXT);
}

/* Columns that are added again give all rows one birth, and long keys can have the same prefix. An undo must not fail for that. */
static bool
may_lose_uniqueness(const Change *change)
{
	for (int i = 0; change->after->stamps == KLUSTER_NO_STAMPS && i < change->before->column_count; i++)
		if (kluster_key_lock_prefix(change->before, change->before->columns[i].number) > 0)
			return true;
	return false;
}

/* In steps of their own, so that they are in the way of no other clause, and no duplicate is reported for their index. */
static void
compare_stamps(Change *change)
{
	bool had = change->before->stamps != KLUSTER_NO_STAMPS;
	Clauses *columns = &change->stages[had ? DROP_STAMPS : ADD_STAMPS];

	if (kluster_keeps_key_lock(change->before, change->after))
		return;
	if (change->before->stamps == KLUSTER_INDEXED_STAMPS)
	{
		named_clause(&change->stages[DROP_KEY_LOCK].now, "DROP INDEX ", KLUSTER_KEY_LOCK);
		appendStringInfo(&change->stages[DROP_KEY_LOCK].back, "ADD %s",
						 kluster_key_lock_text(change->before) +
							 (may_lose_uniqueness(change) ? strlen("UNIQUE ") : 0));
	}
	if (change->after->stamps == KLUSTER_INDEXED_STAMPS)
	{
		appendStringInfo(&change->stages[ADD_KEY_LOCK].now, "ADD %s", kluster_key_lock_text(change->after));
		named_clause(&change->stages[ADD_KEY_LOCK].back, "DROP INDEX ", KLUSTER_KEY_LOCK);
	}
	if (had == (change->after->stamps != KLUSTER_NO_STAMPS))
		return;
	clause(had ? &columns->now : &columns->back,
		   "DROP COLUMN " KLUSTER_BIRTH ", DROP COLUMN " KLUSTER_ROW_VERSION);
	clause(had ? &columns->back : &columns->now,
		   "ADD COLUMN " KLUSTER_BIRTH_TEXT ", ADD COLUMN " KLUSTER_ROW_VERSION_TEXT);
}

/* Foreign keys */

/* Adds a foreign key with its own index, if it needs one. */
static void
add_foreign_key(StringInfo out, const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
{
	if (kluster_needs_index(shape, key))
		kluster_append_own_index(clause(out, "ADD "), shape, key);
	kluster_append_foreign_key(clause(out, "ADD "), shape, key);
}

static void
drop_foreign_key(StringInfo out, const KlusterTableShape *shape, const KlusterForeignKeyShape *key)
{
	named_clause(out, "DROP FOREIGN KEY ", key->name);
	if (kluster_needs_index(shape, key))
		named_clause(out, "DROP INDEX ", key->name);
}

/* Renames a key that comes or goes from or to the own index of a foreign key, if the two are equal. `gets`: to that index. */
static bool
rename_own_index(Change *change, const KlusterForeignKeyShape *key, bool gets, Clauses *clauses)
{
	const KlusterTableShape *linked = gets ? change->after : change->before;
	const KlusterTableShape *keyed = gets ? change->before : change->after;

	for (int i = 0; i < keyed->key_count; i++)
	{
		KlusterKeyShape *index = &keyed->keys[i];

		if ((gets ? change->successors[i] : predecessor_of(change, index)) != NULL ||
			list_member_ptr(change->passed, index) || !kluster_equals_own_index(keyed, index, linked, key))
			continue;
		change->passed = lappend(change->passed, index);
		rename_both_ways(clauses, "RENAME INDEX ", gets ? index->name : key->name,
						 gets ? key->name : index->name);
		return true;
	}
	return false;
}

/*
 * An unchanged foreign key needs its own index when the last other suitable one is dropped. It no longer needs it when there is
 * another one.
 */
static void
compare_own_index(Change *change, const KlusterForeignKeyShape *key)
{
	bool had = kluster_needs_index(change->before, key);
	Clauses *clauses = clauses_of(change, had ? ADD_KEYS : DROP_KEYS);

	if (had == kluster_needs_index(change->after, key) || key->name == NULL ||
		rename_own_index(change, key, !had, clauses))
		return;
	named_clause(had ? &clauses->now : &clauses->back, "DROP INDEX ", key->name);
	kluster_append_own_index(clause(had ? &clauses->back : &clauses->now, "ADD "),
							 had ? change->before : change->after, key);
}

/* Adds or drops a foreign key whose own index the other shape has as a key. False if it has none. */
static bool
pass_index(Change *change, const KlusterForeignKeyShape *key, bool adds)
{
	Clauses *clauses = clauses_of(change, adds ? ADD_KEYS : DROP_KEYS);

	if (!rename_own_index(change, key, adds, clauses))
		return false;
	named_clause(adds ? &clauses->back : &clauses->now, "DROP FOREIGN KEY ", key->name);
	kluster_append_foreign_key(clause(adds ? &clauses->now : &clauses->back, "ADD "),
							   adds ? change->after : change->before, key);
	return true;
}

static void
compare_foreign_keys(Change *change)
{
	const KlusterTableShape *before = change->before;
	const KlusterTableShape *after = change->after;

	for (int i = 0; i < before->foreign_key_count; i++)
	{
		const KlusterForeignKeyShape *old = &before->foreign_keys[i];

		/* If the foreign key has no name, somebody has dropped it in MySQL, and there is nothing to do. */
		if (kluster_shape_foreign_key(after, old->constraint) != NULL)
			compare_own_index(change, old);
		else if (old->name != NULL && !pass_index(change, old, false))
		{
			drop_foreign_key(&clauses_of(change, DROP_KEYS)->now, before, old);
			add_foreign_key(&clauses_of(change, DROP_KEYS)->back, before, old);
		}
	}
	for (int i = 0; i < after->foreign_key_count; i++)
	{
		const KlusterForeignKeyShape *new = &after->foreign_keys[i];

		if (kluster_shape_foreign_key(before, new->constraint) != NULL || pass_index(change, new, true))
			continue;
		add_foreign_key(&clauses_of(change, ADD_KEYS)->now, after, new);
		drop_foreign_key(&clauses_of(change, ADD_KEYS)->back, after, new);
	}
}

/* Steps */

static bool
needs_one_step(const Change *change)
{
	const KlusterTableShape *before = change->before;
	const KlusterTableShape *after = change->after;
	bool drops_key = false;
	bool adds_key = false;

	for (int i = 0; i < after->column_count; i++)
	{
		const KlusterColumnShape *to = &after->columns[i];
		const KlusterColumnShape *from = kluster_shape_column(before, to->number);

		if (from == NULL ? kluster_rewrites_for_column(to) : from != to && kluster_rewrites_column(from, to))
			return true;
	}
	for (int i = 0; i < before->key_count; i++)
	{
		if (change->successors[i] == NULL && before->keys[i].primary)
			return true;
		drops_key = drops_key || change->successors[i] == NULL;
	}
	for (int i = 0; i < after->key_count; i++)
		adds_key = adds_key || predecessor_of(change, &after->keys[i]) == NULL;
	/* A foreign key cannot be without an index between two steps. */
	return before->has_primary != after->has_primary ||
		   (drops_key && adds_key && after->foreign_key_count > 0);
}

static char *
text_or_null(const StringInfoData *clauses)
{
	return clauses->len > 0 ? clauses->data : NULL;
}

KlusterShapeChange
kluster_shape_change(const KlusterTableShape *before, const KlusterTableShape *after)
{
	Change change = {.before = before, .after = after};
	KlusterShapeChange result = {NIL, NULL};

	for (int i = 0; i < STAGES; i++)
	{
		initStringInfo(&change.stages[i].now);
		initStringInfo(&change.stages[i].then);
		initStringInfo(&change.stages[i].back);
	}
	initStringInfo(&change.at_commit);
	find_successors(&change);
	change.is_one_step = needs_one_step(&change);
	compare_foreign_keys(&change);
	compare_keys(&change);
	compare_virtual_keys(&change, false);
	compare_virtual_keys(&change, true);
	compare_hidden_key(&change);
	compare_stamps(&change);
	compare_columns(&change);
	compare_overflows(&change);
	compare_emptiness(&change);
	for (int i = 0; i < STAGES; i++)
	{
		KlusterShapeStep *step;

		if (change.stages[i].now.len == 0)
			continue;
		step = palloc(sizeof(KlusterShapeStep));
		step->now = change.stages[i].now.data;
		step->adds_key = i == ADD_KEYS || i == ADD_KEY_LOCK;
		step->is_only_indexes =
			i == DROP_KEY_LOCK || i == ADD_KEY_LOCK ||
			((i == DROP_KEYS || i == ADD_KEYS) && !change.is_one_step &&
			 strstr(step->now, "FOREIGN KEY") == NULL && !kluster_rewrites_for_keys(before, after));
		step->changes_row = i == ADD_COLUMNS || i == ADD_PACKED || i == ADD_LAYERS || i == ADD_STAMPS ||
							i == DROP_STAMPS || i == ADD_VIRTUAL_COLUMNS || i == DROP_VIRTUAL_COLUMNS ||
							(i == RENAME_COLUMNS && change.at_commit.len > 0);
		step->then = text_or_null(&change.stages[i].then);
		step->back = text_or_null(&change.stages[i].back);
		result.steps = lappend(result.steps, step);
	}
	result.at_commit = text_or_null(&change.at_commit);
	return result;
}
