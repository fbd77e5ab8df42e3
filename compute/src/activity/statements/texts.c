/*
 * texts.c: writes, trims and reads the texts of statements.
 */
#include "postgres.h"

#include <math.h>

#include "utils/timestamp.h"

#include "activity/statements/example.h"
#include "activity/statements/history.h"
#include "activity/statements/ledger.h"
#include "activity/statements/texts.h"
#include "base/quote.h"
#include "definitions/statistics/seal.h"
#include "remote/statements/metadata.h"
#include "topology/topology.h"

#define TEXTS "kluster_statement_texts"
#define EXAMPLES "kluster_statement_examples"

#define MOST_TEXTS 5000

/* In bytes; a statement for the metadata server gets no further row beyond it. */
#define STATEMENT_ROOM (256 * 1024)

/* The importance of a text is the logarithm of its weight, which halves in this time. */
#define HALF_LIFE (12.0 * USECS_PER_HOUR)

/* Statements with many rows. */
typedef struct Insertion
{
	const char *table;
	const char *columns; /* behind cluster_id and id */
	const char *update;
	StringInfoData sql; /* data is NULL: no row yet */
	List *done;
} Insertion;

/* The columns of an example that are not encrypted. */
typedef struct Head
{
	uint64 id;
	const char *kind;
	TimestampTz at;
	uint64 time;
} Head;

static void
end_statement(Insertion *insertion)
{
	if (insertion->sql.data == NULL)
		return;
	appendStringInfo(&insertion->sql, ") ON DUPLICATE KEY UPDATE %s", insertion->update);
	insertion->done = lappend(insertion->done, insertion->sql.data);
	insertion->sql.data = NULL;
}

/* The caller appends the other values. */
static StringInfo
begin_row(Insertion *insertion, uint64 id)
{
	if (insertion->sql.len > STATEMENT_ROOM)
		end_statement(insertion);
	if (insertion->sql.data == NULL)
	{
		initStringInfo(&insertion->sql);
		appendStringInfo(&insertion->sql, "INSERT INTO %s (cluster_id, id, %s) VALUES ",
						 kluster_metadata_table(insertion->table), insertion->columns);
	}
	else
		appendStringInfoString(&insertion->sql, "), ");
	appendStringInfo(&insertion->sql, "(%u, " UINT64_FORMAT, kluster_topology()->cluster_id, id);
	return &insertion->sql;
}

static void
append_text(StringInfo sql, const char *text)
{
	appendStringInfoString(sql, ", ");
	kluster_append_bytes(sql, text, strlen(text));
}

/* Two texts, with a zero byte between them. */
static void
append_sealed(StringInfo sql, const char *first, const char *second)
{
	StringInfoData plain;
	StringInfo sealed;

	initStringInfo(&plain);
	appendBinaryStringInfo(&plain, first, strlen(first) + 1);
	appendStringInfoString(&plain, second);
	sealed = kluster_seal(&plain);
	appendStringInfoString(sql, ", ");
	kluster_append_bytes(sql, sealed->data, sealed->len);
}

static void
add_text(Insertion *texts, const KlusterIdentity *identity, const KlusterSums *sums)
{
	StringInfo sql = begin_row(texts, identity->id);

	append_text(sql, NameStr(identity->database));
	append_text(sql, NameStr(identity->role));
	append_text(sql, identity->form.text);
	appendStringInfo(sql, ", " INT64_FORMAT ", %f", sums->last_at,
					 log2(kluster_weight(sums) + 1) + sums->last_at / HALF_LIFE);
}

static void
add_example(Insertion *insertion, Head head, const char *first, const char *second)
{
	StringInfo sql = begin_row(insertion, head.id);

	appendStringInfo(sql, ", '%s', " INT64_FORMAT ", " UINT64_FORMAT ", %s", head.kind, head.at, head.time,
					 kluster_literal(kluster_topology()->comp_name));
	append_sealed(sql, first, second);
}

/* MySQL assigns from left to right, and later conditions see the new values. So the first column carries the decision. */
static Insertion
example_insertion(const char *is_better)
{
	return (Insertion){EXAMPLES, "kind, taken_at, duration, comp_name, content",
					   psprintf("content = IF(%s, VALUES(content), content),"
								" comp_name = IF(content = VALUES(content), VALUES(comp_name), comp_name),"
								" duration = IF(content = VALUES(content), VALUES(duration), duration),"
								" taken_at = IF(content = VALUES(content), VALUES(taken_at), taken_at)",
								is_better)};
}

static int
compare_ids(const ListCell *a, const ListCell *b)
{
	uint64 first = *(const uint64 *) lfirst(a);
	uint64 second = *(const uint64 *) lfirst(b);

	return (first > second) - (first < second);
}

List *
kluster_text_statements(HTAB *slice, List *news, List *examples)
{
	Insertion texts = {TEXTS, "db_name, role_name, form, seen_at, importance",
					   "seen_at = GREATEST(seen_at, VALUES(seen_at)),"
					   " importance = GREATEST(importance, VALUES(importance))"};
	Insertion errors = example_insertion("VALUES(taken_at) > taken_at");
	Insertion plans = example_insertion(
		psprintf("VALUES(duration) > duration OR VALUES(taken_at) > taken_at + " INT64_FORMAT,
				 KLUSTER_EXAMPLE_LIFE));
	ListCell *cell;

	/* All compute nodes lock the rows in the same order. */
	list_sort(news, compare_ids);
	list_sort(examples, compare_ids);
	foreach(cell, news)
	{
		const KlusterNews *item = lfirst(cell);
		const KlusterSliceRow *row = hash_search(slice, &item->id, HASH_FIND, NULL);

		if (item->identity != NULL)
			add_text(&texts, item->identity, &row->counts.sums);
		if (item->error != NULL)
			add_example(&errors, (Head){item->id, "error", row->counts.sums.last_at, 0}, item->error, "");
	}
	foreach(cell, examples)
	{
		const KlusterExample *example = lfirst(cell);

		if (example->plan[0] != '\0')
			add_example(&plans, (Head){example->id, "plan", example->at, example->time}, example->statement,
						example->plan);
	}
	end_statement(&texts);
	end_statement(&errors);
	end_statement(&plans);
	return list_concat(list_concat(texts.done, errors.done), plans.done);
}

char *
kluster_values_deletion(const List *roles)
{
	uint32 cluster = kluster_topology()->cluster_id;
	StringInfoData sql;
	ListCell *cell;

	initStringInfo(&sql);
	appendStringInfo(&sql, "DELETE FROM %s WHERE cluster_id = %u", kluster_metadata_table(EXAMPLES), cluster);
	if (roles == NIL)
		return sql.data;
	appendStringInfo(&sql, " AND id IN (SELECT id FROM %s WHERE cluster_id = %u AND role_name IN (NULL",
					 kluster_metadata_table(TEXTS), cluster);
	foreach(cell, roles)
		append_text(&sql, lfirst(cell));
	appendStringInfoString(&sql, "))");
	return sql.data;
}

/* The ids come from a query, which locks nothing. */
static void
delete_ids(const char *table, const char *query)
{
	StringInfoData ids;
	ListCell *cell;

	initStringInfo(&ids);
	foreach(cell, kluster_metadata_rows(query))
		appendStringInfo(&ids, "%s" UINT64_FORMAT, ids.len > 0 ? ", " : "",
						 kluster_number_of(((char **) lfirst(cell))[0]));
	if (ids.len > 0)
		(void) kluster_metadata_execute(psprintf("DELETE FROM %s WHERE cluster_id = %u AND id IN (%s)", table,
												 kluster_topology()->cluster_id, ids.data));
}

void
kluster_trim_texts(void)
{
	char *texts = kluster_metadata_table(TEXTS);
	char *examples = kluster_metadata_table(EXAMPLES);
	uint32 cluster = kluster_topology()->cluster_id;
	TimestampTz expiry = GetCurrentTimestamp() - KLUSTER_HISTORY_DAYS * USECS_PER_DAY - USECS_PER_HOUR;

	delete_ids(
		texts,
		psprintf("SELECT id FROM (SELECT id, seen_at, ROW_NUMBER() OVER (ORDER BY importance DESC) AS place"
				 " FROM %s WHERE cluster_id = %u) AS ranked WHERE place > %d OR seen_at < " INT64_FORMAT,
				 texts, cluster, MOST_TEXTS, expiry));
	delete_ids(examples, psprintf("SELECT DISTINCT id FROM %s LEFT JOIN %s AS t USING (cluster_id, id)"
								  " WHERE cluster_id = %u AND t.seen_at IS NULL",
								  examples, texts, cluster));
}

static StringInfo
bytes_of(const char *value, unsigned long length)
{
	StringInfo bytes = palloc(sizeof(StringInfoData));

	*bytes = (StringInfoData){.data = memcpy(palloc(length + 1), value, length), .len = (int) length};
	return bytes;
}

static KlusterResult *
query_with_examples(const char *columns, const char *kind, const char *condition)
{
	char *texts = kluster_metadata_table(TEXTS);
	char *examples = kluster_metadata_table(EXAMPLES);
	char *sql =
		psprintf("SELECT %s FROM %s AS t LEFT JOIN %s AS e ON e.cluster_id = t.cluster_id AND e.id = t.id"
				 " AND e.kind = '%s' WHERE t.cluster_id = %u AND %s",
				 columns, texts, examples, kind, kluster_topology()->cluster_id, condition);

	return kluster_query(kluster_metadata_connection(), sql);
}

HTAB *
kluster_read_texts(void)
{
	HASHCTL control = {.keysize = sizeof(uint64),
					   .entrysize = sizeof(KlusterStatementText),
					   .hcxt = CurrentMemoryContext};
	HTAB *texts = hash_create("kluster texts", 256, &control, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	KlusterResult *result = query_with_examples("t.id, db_name, role_name, form, content", "error", "TRUE");
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		uint64 id = kluster_number_of(values[0]);

		*(KlusterStatementText *) hash_search(texts, &id, HASH_ENTER, NULL) =
			(KlusterStatementText){id, pstrdup(values[1]), pstrdup(values[2]), pstrdup(values[3]),
								   values[4] == NULL ? NULL : bytes_of(values[4], lengths[4])};
	}
	kluster_close(result);
	return texts;
}

/* Sets the two texts of append_sealed(); false if they cannot be read. */
static bool
unseal_texts(const StringInfoData *sealed, char **first, char **second)
{
	StringInfo plain = sealed == NULL ? NULL : kluster_unseal(sealed);
	int length = plain == NULL ? 0 : plain->len - plain->cursor;
	char *both = palloc0(length + 2);

	if (plain == NULL)
		return false;
	*first = memcpy(both, plain->data + plain->cursor, length);
	*second = both + strlen(both) + 1;
	return true;
}

char *
kluster_error_of(const KlusterStatementText *text)
{
	char *error = NULL;
	char *nothing;

	return unseal_texts(text->error, &error, &nothing) ? error : NULL;
}

KlusterStoredExample *
kluster_read_example(uint64 id)
{
	KlusterResult *result = query_with_examples("role_name, comp_name, duration, taken_at, content", "plan",
												psprintf("e.id = " UINT64_FORMAT, id));
	KlusterStoredExample *example = palloc(sizeof(KlusterStoredExample));
	StringInfo sealed = NULL;
	char **values;
	unsigned long *lengths;

	while (kluster_fetch(result, &values, &lengths))
	{
		*example =
			(KlusterStoredExample){pstrdup(values[0]), pstrdup(values[1]), kluster_number_of(values[2]),
								   (TimestampTz) kluster_number_of(values[3])};
		sealed = bytes_of(values[4], lengths[4]);
	}
	kluster_close(result);
	return unseal_texts(sealed, &example->statement, &example->plan) ? example : NULL;
}
