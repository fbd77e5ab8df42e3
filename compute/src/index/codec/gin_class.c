/*
 * gin_class.c: asks an operator class of GIN for the keys of values and of queries.
 */
#include "postgres.h"

#include "access/gin.h"
#include "catalog/pg_am.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_opclass.h"
#include "mb/pg_wchar.h"
#include "port/pg_bswap.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "base/compat.h"
#include "index/codec/gin_class.h"

/* A class that knows only true and false is asked for each combination of up to so many unknown keys. */
#define MOST_UNKNOWN_KEYS 10

/* Finding the keys that a query needs takes quadratic time. */
#define MOST_EXAMINED_KEYS 500

#define MOST_NEEDS 24

/* Pairs take the place of so many alternative trigrams at most, because the proof takes exponential time ... */
#define MOST_PAIRED_KEYS 10

/* ... and only if they are not more than this. */
#define MOST_PAIRS 128

/* In characters, the longest first. The beginnings of words are terms too, for to_tsquery('abc:*'). */
static const int prefix_lengths[] = {5, 3};

/* What a term stands for. It is part of the hash. */
typedef enum Meaning
{
	KEY = 1,
	NULL_KEY,
	NO_KEYS,
	PREFIX,
	TRIGRAM_WITH_PAIRS,
	PAIR
} Meaning;

struct KlusterGinClass
{
	int position;
	Oid family;
	Oid collation;
	KlusterEncoder *encoder;
	bool has_prefixes;
	bool has_pairs;
	bool is_ternary;
	FmgrInfo extract_value;
	FmgrInfo extract_query;
	FmgrInfo consistent;
};

typedef struct GinQuery
{
	KlusterGinClass *class;
	StrategyNumber strategy;
	Datum value;
	int32 count;
	int32 mode;
	bool is_expression; /* a regular one, for trigrams */
	Datum *keys;
	bool *nulls;
	bool *are_partial;
	Pointer *extra;
	int *terms; /* -1: the key has none */
} GinQuery;

Oid
kluster_gin_class_for(Oid method, Oid class)
{
	static const char *const pairs[][2] = {{"tsvector_ops", "tsvector_ops"},
										   {"gist_trgm_ops", "gin_trgm_ops"},
										   {"gist_hstore_ops", "gin_hstore_ops"},
										   {"gist__int_ops", "gin__int_ops"},
										   {"gist__intbig_ops", "gin__int_ops"}};
	Oid found = InvalidOid;
	HeapTuple tuple;
	Form_pg_opclass form;

	if (method != GIST_AM_OID)
		return method == GIN_AM_OID ? class : InvalidOid;
	tuple = SearchSysCache1(CLAOID, ObjectIdGetDatum(class));
	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for operator class %u", class);
	form = (Form_pg_opclass) GETSTRUCT(tuple);
	for (int i = 0; i < lengthof(pairs); i++)
		if (strcmp(NameStr(form->opcname), pairs[i][0]) == 0)
			found = GetSysCacheOid3(CLAAMNAMENSP, Anum_pg_opclass_oid, ObjectIdGetDatum(GIN_AM_OID),
									CStringGetDatum(pairs[i][1]), ObjectIdGetDatum(form->opcnamespace));
	ReleaseSysCache(tuple);
	return found;
}

static Oid
key_type_of(const FormData_pg_opclass *class, Oid type)
{
	if (class->opckeytype == ANYELEMENTOID && class->opcintype == ANYARRAYOID)
		return get_base_element_type(type);
	return OidIsValid(class->opckeytype) ? class->opckeytype : type;
}

KlusterGinClass *
kluster_gin_class(const KlusterIndexDefinition *definition, int position, KlusterEncoder **encoder)
{
	const KlusterIndexPart *part = &definition->parts[position];
	HeapTuple tuple =
		SearchSysCache1(CLAOID, ObjectIdGetDatum(kluster_gin_class_for(definition->method, part->class)));
	KlusterGinClass *class = palloc0(sizeof(KlusterGinClass));
	FormData_pg_opclass form;
	Oid functions[GINNProcs + 1];

	if (!HeapTupleIsValid(tuple))
		return NULL;
	form = *(Form_pg_opclass) GETSTRUCT(tuple);
	ReleaseSysCache(tuple);
	for (int number = 1; number <= GINNProcs; number++)
		functions[number] = get_opfamily_proc(form.opcfamily, form.opcintype, form.opcintype, (int16) number);
	class->position = position;
	class->family = form.opcfamily;
	/* As in GIN, whose keys can be texts although the values have no collation. */
	class->collation = OidIsValid(part->collation) ? part->collation : DEFAULT_COLLATION_OID;
	class->encoder =
		OidIsValid(functions[GIN_COMPARE_PROC])
			? kluster_comparison_encoder(functions[GIN_COMPARE_PROC], key_type_of(&form, part->type),
										 class->collation, KLUSTER_FOR_EQUALITY)
			: kluster_type_encoder(key_type_of(&form, part->type), class->collation, KLUSTER_FOR_EQUALITY);
	if (class->encoder->encode == NULL)
		return NULL;
	class->has_prefixes = functions[GIN_COMPARE_PARTIAL_PROC] == F_GIN_CMP_PREFIX;
	class->has_pairs =
		strcmp(kluster_name_in_c(functions[GIN_EXTRACTVALUE_PROC]), "gin_extract_value_trgm") == 0;
	class->is_ternary = OidIsValid(functions[GIN_TRICONSISTENT_PROC]);
	fmgr_info(functions[GIN_EXTRACTVALUE_PROC], &class->extract_value);
	fmgr_info(functions[GIN_EXTRACTQUERY_PROC], &class->extract_query);
	fmgr_info(functions[class->is_ternary ? GIN_TRICONSISTENT_PROC : GIN_CONSISTENT_PROC],
			  &class->consistent);
	*encoder = class->encoder;
	return class;
}

/* Hashes have no order, so of the comparisons of btree_gin only equality is served. */
bool
kluster_narrows_terms(const KlusterGinClass *class, Oid operator)
{
	int comparison =
		get_op_opfamily_strategy(operator, lookup_type_cache(class->encoder->type, TYPECACHE_BTREE_OPFAMILY)
											   ->btree_opf);

	return op_in_opfamily(operator, class->family) &&
		   (comparison == InvalidStrategy || comparison == BTEqualStrategyNumber);
}

/* FNV-1a, and a multiplication that mixes its low bits into the high ones. PostgreSQL's hashes depend on the byte order. */
static int
term_of(const KlusterGinClass *class, Meaning meaning, const char *bytes, int length)
{
	const uint64 prime = UINT64CONST(0x100000001b3);
	uint64 hash = (UINT64CONST(0xcbf29ce484222325) ^ (uint64) (class->position * 8 + meaning)) * prime;

	for (int i = 0; i < length; i++)
		hash = (hash ^ (uint8) bytes[i]) * prime;
	return (int) (((hash ^ (hash >> 32)) * UINT64CONST(0x9e3779b97f4a7c15)) >> (64 - KLUSTER_TERM_BITS));
}

static int
key_term(const KlusterGinClass *class, Datum key, bool is_null, StringInfo room)
{
	resetStringInfo(room);
	if (!is_null)
		kluster_encode(room, class->encoder, key);
	return term_of(class, is_null ? NULL_KEY : KEY, room->data, room->len);
}

/* -1 if the word is shorter. */
static int
prefix_term(const KlusterGinClass *class, Datum key, int characters)
{
	const text *word = DatumGetTextPP(key);
	const char *bytes = VARDATA_ANY(word);
	int length = VARSIZE_ANY_EXHDR(word);

	if (pg_mbstrlen_with_len(bytes, length) < characters)
		return -1;
	return term_of(class, PREFIX, bytes, pg_mbcharcliplen(bytes, length, characters));
}

/* Another term than the plain one, so that a search for a pair can also read the crowded rows with its first trigram. */
static int
trigram_term(const KlusterGinClass *class, Datum key)
{
	uint32 bytes = pg_hton32(DatumGetUInt32(key));

	return term_of(class, TRIGRAM_WITH_PAIRS, (char *) &bytes, sizeof(bytes));
}

/*
 * Two trigrams that overlap, such as abc and bcd, are a term too. One trigram alone is in too many rows, and MySQL cannot intersect
 * them. -1 if these do not overlap, or if the first one is only the first letter of a word.
 */
static int
pair_term(const KlusterGinClass *class, Datum first, Datum second)
{
	uint32 bytes = pg_hton32(DatumGetUInt32(first) << 8 | (DatumGetUInt32(second) & 0xff));

	if ((DatumGetUInt32(first) & 0xffff) != DatumGetUInt32(second) >> 8 ||
		DatumGetUInt32(first) >> 8 == (' ' << 8 | ' '))
		return -1;
	return term_of(class, PAIR, (char *) &bytes, sizeof(bytes));
}

static List *
add_term(List *terms, int term)
{
	return term < 0 ? terms : lappend_int(terms, term);
}

void
kluster_extract_terms(KlusterGinClass *class, Datum value, KlusterTerms *terms)
{
	int32 count = 0;
	bool *nulls = NULL;
	Datum *keys =
		(Datum *) DatumGetPointer(FunctionCall3Coll(&class->extract_value, class->collation, value,
													PointerGetDatum(&count), PointerGetDatum(&nulls)));
	StringInfoData room;

	if (keys == NULL || count <= 0)
	{
		terms->plain = lappend_int(terms->plain, term_of(class, NO_KEYS, NULL, 0));
		terms->full = lappend_int(terms->full, llast_int(terms->plain));
		return;
	}
	initStringInfo(&room);
	for (int i = 0; i < count; i++)
	{
		bool is_null = nulls != NULL && nulls[i];
		int term = key_term(class, keys[i], is_null, &room);

		terms->plain = lappend_int(terms->plain, term);
		terms->full = lappend_int(terms->full, class->has_pairs ? trigram_term(class, keys[i]) : term);
		for (int k = 0; class->has_prefixes && !is_null && k < lengthof(prefix_lengths); k++)
			terms->full = add_term(terms->full, prefix_term(class, keys[i], prefix_lengths[k]));
		for (int k = 0; class->has_pairs && count <= KLUSTER_MOST_TERMS && k < count; k++)
			terms->full = add_term(terms->full, pair_term(class, keys[i], keys[k]));
	}
	pfree(room.data);
}

static void
extract_query(GinQuery *query)
{
	KlusterGinClass *class = query->class;
	StringInfoData room;

	query->keys = (Datum *) DatumGetPointer(
		FunctionCall7Coll(&class->extract_query, class->collation, query->value,
						  PointerGetDatum(&query->count), UInt16GetDatum(query->strategy),
						  PointerGetDatum(&query->are_partial), PointerGetDatum(&query->extra),
						  PointerGetDatum(&query->nulls), PointerGetDatum(&query->mode)));
	if (query->keys == NULL || query->count < 0)
		query->count = 0;
	if (query->nulls == NULL)
		query->nulls = palloc0(query->count);
	if (query->are_partial == NULL)
		query->are_partial = palloc0(query->count);
	query->terms = palloc(sizeof(int) * query->count);
	initStringInfo(&room);
	for (int i = 0; i < query->count; i++)
	{
		query->terms[i] =
			query->are_partial[i] ? -1 : key_term(class, query->keys[i], query->nulls[i], &room);
		for (int k = 0; class->has_prefixes && query->terms[i] < 0 && k < lengthof(prefix_lengths); k++)
			query->terms[i] = prefix_term(class, query->keys[i], prefix_lengths[k]);
	}
}

static bool
matches_some_combination(GinQuery *query, const bool *absent)
{
	bool *present = palloc(query->count);
	bool matches = false;
	int unknown = 0;

	for (int i = 0; i < query->count; i++)
		unknown += !absent[i];
	for (int combination = 0; !matches; combination++)
	{
		bool needs_check;

		if (unknown > MOST_UNKNOWN_KEYS)
			return true;
		if (combination == 1 << unknown)
			return false;
		for (int i = 0, bit = 0; i < query->count; i++)
			present[i] = !absent[i] && (combination & (1 << bit++)) == 0;
		matches = DatumGetBool(
			FunctionCall8Coll(&query->class->consistent, query->class->collation, PointerGetDatum(present),
							  UInt16GetDatum(query->strategy), query->value, Int32GetDatum(query->count),
							  PointerGetDatum(query->extra), PointerGetDatum(&needs_check),
							  PointerGetDatum(query->keys), PointerGetDatum(query->nulls)));
	}
	return true;
}

/* Can a row match that lacks these keys, whichever of the others it has? */
static bool
can_match_without(GinQuery *query, const bool *absent)
{
	GinTernaryValue *known;
	GinTernaryValue answer;

	CHECK_FOR_INTERRUPTS();
	if (!query->class->is_ternary)
		return matches_some_combination(query, absent);
	known = palloc(query->count);
	for (int i = 0; i < query->count; i++)
		known[i] = absent[i] ? GIN_FALSE : GIN_MAYBE;
	answer = DatumGetGinTernaryValue(
		FunctionCall7Coll(&query->class->consistent, query->class->collation, PointerGetDatum(known),
						  UInt16GetDatum(query->strategy), query->value, Int32GetDatum(query->count),
						  PointerGetDatum(query->extra), PointerGetDatum(query->keys),
						  PointerGetDatum(query->nulls)));
	pfree(known);
	return answer != GIN_FALSE;
}

static KlusterNeed *
need_of(const GinQuery *query, const bool *keys)
{
	KlusterNeed *need = palloc0(sizeof(KlusterNeed));

	for (int i = 0; i < query->count; i++)
	{
		if (!keys[i])
			continue;
		need->terms.full =
			lappend_int(need->terms.full, query->class->has_pairs ? trigram_term(query->class, query->keys[i])
																  : query->terms[i]);
		if (query->are_partial[i])
			need->takes_crowded = true;
		else
			need->terms.plain = lappend_int(need->terms.plain, query->terms[i]);
	}
	return need;
}

/* `required`: for each need, the number of its only key. */
static void
prefer_pairs(const GinQuery *query, List *needs, const List *required)
{
	for (int i = 0; i < list_length(required); i++)
		for (int k = 0; k < list_length(required); k++)
		{
			int term = pair_term(query->class, query->keys[list_nth_int(required, i)],
								 query->keys[list_nth_int(required, k)]);

			if (term >= 0)
				((KlusterNeed *) list_nth(needs, i))->terms.full = list_make1_int(term);
		}
}

/* -1 unless the key `other` overlaps the key `one` at this side. */
static int
pair_with(const GinQuery *query, int one, int other, bool is_after)
{
	return pair_term(query->class, query->keys[is_after ? one : other], query->keys[is_after ? other : one]);
}

/* A row without the pairs of `keys`, from the one at `next` on, lacks for each key either itself or all of its neighbours. */
static bool
can_match_unpaired(GinQuery *query, const List *keys, int next, bool is_after, const bool *absent)
{
	bool matches = can_match_without(query, absent);
	bool *lacks;
	int key;

	if (!matches || next == list_length(keys))
		return matches;
	key = list_nth_int(keys, next);
	lacks = palloc(query->count);
	for (int i = 0; i < query->count; i++)
		lacks[i] = absent[i] || pair_with(query, key, i, is_after) >= 0;
	matches = can_match_unpaired(query, keys, next + 1, is_after, lacks);
	memcpy(lacks, absent, query->count);
	lacks[key] = true;
	matches = matches || can_match_unpaired(query, keys, next + 1, is_after, lacks);
	pfree(lacks);
	return matches;
}

/* The terms of the pairs that the keys form at one side; NIL unless each match has one of them. */
static List *
needed_pairs(GinQuery *query, const List *keys, bool is_after)
{
	List *pairs = NIL;
	const ListCell *cell;

	foreach(cell, keys)
		for (int i = 0; i < query->count; i++)
			pairs = add_term(pairs, pair_with(query, lfirst_int(cell), i, is_after));
	return list_length(pairs) > MOST_PAIRS ||
				   can_match_unpaired(query, keys, 0, is_after, palloc0(query->count))
			   ? NIL
			   : pairs;
}

/* A regular expression has alternatives, such as abcd|efgh, of whose trigrams none is required. */
static KlusterNeed *
narrowest_need_of(GinQuery *query, const bool *set)
{
	KlusterNeed *need = need_of(query, set);
	List *keys = NIL;
	List *pairs;

	if (!query->is_expression || list_length(need->terms.full) > MOST_PAIRED_KEYS)
		return need;
	for (int i = 0; i < query->count; i++)
		if (set[i])
			keys = lappend_int(keys, i);
	if ((pairs = needed_pairs(query, keys, true)) != NIL || (pairs = needed_pairs(query, keys, false)) != NIL)
		need->terms.full = pairs;
	return need;
}

/* Disjoint sets of keys, each as small as possible, without which no row matches. */
static List *
needs_by_class(GinQuery *query)
{
	bool *unused = palloc(query->count);
	bool *set = palloc0(query->count);
	List *needs = NIL;
	List *required = NIL;

	for (int i = 0; i < query->count; i++)
	{
		unused[i] = set[i] = query->terms[i] >= 0;
		if (unused[i] && i < MOST_EXAMINED_KEYS && list_length(needs) < MOST_NEEDS &&
			!can_match_without(query, set))
		{
			needs = lappend(needs, narrowest_need_of(query, set));
			required = lappend_int(required, i);
			unused[i] = false;
		}
		set[i] = false;
	}
	if (query->class->has_pairs)
		prefer_pairs(query, needs, required);
	while (list_length(needs) < MOST_NEEDS && !can_match_without(query, unused))
	{
		memcpy(set, unused, query->count);
		for (int i = 0; i < Min(query->count, MOST_EXAMINED_KEYS); i++)
			if (set[i])
			{
				set[i] = false;
				set[i] = can_match_without(query, set);
			}
		needs = lappend(needs, narrowest_need_of(query, set));
		if (((KlusterNeed *) llast(needs))->terms.full == NIL)
			break;
		for (int i = 0; i < query->count; i++)
			unused[i] = unused[i] && !set[i];
	}
	return needs;
}

/* GIN looks only at rows with one of the keys, and at those that the mode adds. */
static List *
needs_by_mode(GinQuery *query)
{
	bool *all = palloc(query->count);
	KlusterNeed *need;

	if (query->mode != GIN_SEARCH_MODE_DEFAULT && query->mode != GIN_SEARCH_MODE_INCLUDE_EMPTY)
		return NIL;
	for (int i = 0; i < query->count; i++)
		if (!(all[i] = query->terms[i] >= 0))
			return NIL;
	need = need_of(query, all);
	if (query->mode == GIN_SEARCH_MODE_INCLUDE_EMPTY)
	{
		need->terms.plain = lappend_int(need->terms.plain, term_of(query->class, NO_KEYS, NULL, 0));
		need->terms.full = lappend_int(need->terms.full, llast_int(need->terms.plain));
	}
	return list_make1(need);
}

List *
kluster_needs_of(KlusterGinClass *class, Oid operator, Datum value)
{
	GinQuery query = {.class = class,
					  .strategy = (StrategyNumber) get_op_opfamily_strategy(operator, class->family),
					  .value = value,
					  .mode = GIN_SEARCH_MODE_DEFAULT};
	List *needs = NIL;

	if (query.strategy == InvalidStrategy)
		return NIL;
	query.is_expression = class->has_pairs &&
						  (get_opcode(operator) == F_TEXTREGEXEQ || get_opcode(operator) == F_TEXTICREGEXEQ);
	extract_query(&query);
	if (query.count > 0)
		needs = needs_by_class(&query);
	/* With a threshold of 0, texts without a common trigram are similar too. */
	return needs != NIL || strstr(kluster_name_in_c(get_opcode(operator)), "similarity") != NULL
			   ? needs
			   : needs_by_mode(&query);
}
