/*
 * signature.c: a blocked Bloom filter. A term chooses one word, and sets three of its bits.
 */
#include "postgres.h"

#include "index/codec/signature.h"

/* What the nine digits of the index hold. The higher bits of a word are ones. */
#define WORD_BITS 29
#define EMPTY_WORD (-(1 << WORD_BITS))

#define BITS_OF_TERM 3

/* With more, a word admits over two thirds of all terms. */
#define MOST_TERMS_OF_WORD 20

/* In one search. */
#define MOST_TESTS 8

/* By its last digits in base WORD_BITS. Those before them choose the word. */
static int
bits_of(int term)
{
	int bits = 0;

	for (int i = 0; i < BITS_OF_TERM; i++, term /= WORD_BITS)
		bits |= 1 << (term % WORD_BITS);
	return bits;
}

static int
place_of(int term)
{
	return term / (WORD_BITS * WORD_BITS * WORD_BITS);
}

List *
kluster_signature(const List *terms, int words)
{
	List *signature = NIL;
	const ListCell *cell;

	if (list_length(terms) > words * MOST_TERMS_OF_WORD)
		return NIL;
	for (int i = 0; i < words; i++)
		signature = lappend_int(signature, EMPTY_WORD);
	foreach(cell, terms)
		lfirst_int(list_nth_cell(signature, place_of(lfirst_int(cell)) % words)) |= bits_of(lfirst_int(cell));
	return signature;
}

bool
kluster_signature_admits(const List *numbers, int term)
{
	int words = list_length(numbers) - KLUSTER_SIGNATURE_START;

	return words <= 0 || list_nth_int(numbers, KLUSTER_SIGNATURE_START) >= 0 ||
		   (~list_nth_int(numbers, KLUSTER_SIGNATURE_START + place_of(term) % words) & bits_of(term)) == 0;
}

/* Rows can have signatures of different lengths, because the indexes of a table share their room. */
static void
append_test(StringInfo out, const char *column, int term)
{
	appendStringInfo(
		out,
		"~CAST(JSON_EXTRACT(%1$s, CONCAT('$[', %2$d + %3$d MOD (JSON_LENGTH(%1$s) - %2$d), ']')) AS SIGNED) & %4$d = 0",
		column, KLUSTER_SIGNATURE_START, place_of(term), bits_of(term));
}

char *
kluster_signed_row_text(const char *column)
{
	return psprintf("(CAST(JSON_EXTRACT(%s, '$[%d]') AS SIGNED) < 0) IS TRUE", column,
					KLUSTER_SIGNATURE_START);
}

void
kluster_append_signature_filter(StringInfo out, const char *column, const List *choices)
{
	StringInfo tests = makeStringInfo();
	int count = 0;
	const ListCell *choice;
	const ListCell *cell;

	foreach(choice, choices)
	{
		const List *terms = lfirst(choice);

		if (terms == NIL || count + list_length(terms) > MOST_TESTS)
			continue;
		appendStringInfoString(tests, count == 0 ? "(" : " AND (");
		foreach(cell, terms)
		{
			appendStringInfoString(tests, foreach_current_index(cell) == 0 ? "" : " OR ");
			append_test(tests, column, lfirst_int(cell));
		}
		appendStringInfoChar(tests, ')');
		count += list_length(terms);
	}
	if (count > 0)
		appendStringInfo(out, "IF(%s, %s, TRUE) AND ", kluster_signed_row_text(column), tests->data);
}
